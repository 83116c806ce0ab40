// Package adaptertest has the tests that every adapter must pass. It provides the contract test for a Book and the
// conformance test for a Core, which is also a library that returns a readable report. It also provides a simulated
// Core that can inject every fault of an external core system.
package adaptertest
