// Package accesscmd has the commands that give people and platforms access to a region: gateway operators and
// platforms.
package accesscmd
