// Package setupcmd sets up a new region or restores a lost one. It has the commands of gateway region, and gateway
// serve and host, which complete a setup. It may run the commands of every other package as its steps.
package setupcmd
