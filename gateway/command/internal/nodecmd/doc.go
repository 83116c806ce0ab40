// Package nodecmd has the commands that examine and maintain a node: gateway check, status, core, backup, restore and
// idle.
package nodecmd
