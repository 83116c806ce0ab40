package realkafka

// This file makes Java start quickly, because a broker or a tool lives only for seconds.

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// classArchive is a file beside the jars, with the classes that a broker loads (class data sharing). It halves the CPU
// time of a start. Java ignores an archive of another version, so delete it after an update of Java.
const classArchive = "classes.jsa"

// archiveMax is how long writing the archive may take on a slow machine.
const archiveMax = 5 * time.Minute

// javaOptions choose the jars and their archive, no optimizing compiler, and no verifier of byte code.
func javaOptions(libs string) []string {
	options := []string{
		"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",
		"-cp", filepath.Join(libs, "*"),
	}
	if hasClassArchive(libs) { // Java would print its warnings about the archive among a tool's results.
		options = append(options, "-XX:SharedArchiveFile="+filepath.Join(libs, classArchive), "-Xlog:disable")
	}
	return options
}

func hasClassArchive(libs string) bool {
	_, err := os.Stat(filepath.Join(libs, classArchive))
	return err == nil
}

// writeClassArchive starts and stops a broker, which writes the archive when it exits. Programs that do so at the same
// time do not harm each other.
func writeClassArchive(ctx context.Context, libs string) error {
	ctx, cancel := context.WithTimeout(ctx, archiveMax)
	defer cancel()
	work, err := os.MkdirTemp(filepath.Dir(libs), "archive-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }()
	b, err := newBrokerWithLibs(ctx, libs, work)
	if err != nil {
		return err
	}
	b.options = []string{"-XX:ArchiveClassesAtExit=" + b.filePath(classArchive)}
	if err = b.formatAndRun(ctx); err != nil {
		return err
	}
	if err = b.Process().Signal(syscall.SIGTERM); err != nil {
		return errors.Join(err, b.Kill())
	}
	select {
	case <-b.exited:
		return os.Rename(b.filePath(classArchive), filepath.Join(libs, classArchive))
	case <-ctx.Done():
		return errors.Join(ctx.Err(), b.Kill())
	}
}
