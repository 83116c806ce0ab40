// Package kafkacmd has the commands of gateway kafka. For other commands, it connects to the brokers and finds the
// directory in force.
package kafkacmd
