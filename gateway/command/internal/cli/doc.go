// Package cli has what all commands share: the Program that they receive, output in two languages, errors with exit
// statuses, files, profiles, and calls to the admin API. It also has the commands that begin and end a session.
//
// A command is a struct with a Run method. The parser, kong, makes a flag of every exported field, including those of
// embedded structs. So any other state of a command stays in unexported fields.
package cli
