// Package docs embeds the manual, so that the console can show it without a network connection.
package docs

import "embed"

// Files has the pages of this folder, and the pictures and example files that they link to.
//
//go:embed *.md *.csv *.json *.yaml adr guides operations reference
var Files embed.FS
