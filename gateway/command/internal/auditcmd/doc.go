// Package auditcmd has the auditors' commands: gateway audit, evidence and retention.
package auditcmd
