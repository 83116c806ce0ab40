// Package authority has the commands of the federation authority, which admits regions and signs the member list:
// gateway office and gateway directory.
package authority
