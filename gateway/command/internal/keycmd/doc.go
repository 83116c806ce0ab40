// Package keycmd has the commands about secret keys and SM2 certificates: gateway keys and gateway cert. Other commands
// embed its flags to open a key folder or a key module.
package keycmd
