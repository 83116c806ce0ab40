package realkafka

// This file downloads Kafka's jars.

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// LibsEnv names the folder of the jars; without it they are kept under the user's cache folder.
const LibsEnv = "GONGJI_KAFKA_LIBS"

// fetchMax is how long the download may take on a slow machine.
const fetchMax = 10 * time.Minute

// pom asks Maven for Kafka with its dependencies, and for its command-line tools.
const pom = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>gongji</groupId><artifactId>kafka-for-tests</artifactId><version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>` + Version + `</version>
    </dependency>
    <dependency>
      <groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>` + Version + `</version>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
  </dependencies>
</project>
`

// Libs returns the folder of Kafka's jars: that of LibsEnv, or one under the user's cache folder.
// It is filled by Maven if it is not there; programs that do so at the same time do not harm each
// other. The first call also runs a broker for some seconds, to archive its classes. Error: ErrKafka.
func Libs(ctx context.Context) (string, error) {
	if dir := os.Getenv(LibsEnv); dir != "" {
		return dir, provideJars(ctx, dir)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrKafka, err)
	}
	dir := filepath.Join(cache, "gongji", "kafka-with-tools-"+Version)
	if err = provideJars(ctx, dir); err != nil {
		return "", err
	}
	if !hasClassArchive(dir) {
		_ = writeClassArchive(ctx, dir) // Not every Java can write one, and Kafka then only starts more slowly.
	}
	return dir, nil
}

func provideJars(ctx context.Context, dir string) error {
	if hasJars(dir) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, fetchMax)
	defer cancel()
	if err := os.MkdirAll(filepath.Dir(dir), 0o750); err != nil {
		return fmt.Errorf("%w: %w", ErrKafka, err)
	}
	work, err := os.MkdirTemp(filepath.Dir(dir), "fetch-")
	if err != nil {
		return fmt.Errorf("%w: %w", ErrKafka, err)
	}
	defer func() { _ = os.RemoveAll(work) }()
	if err := fetchJars(ctx, work); err != nil {
		return err
	}
	// An empty folder may stand there; one that somebody else has filled meanwhile is as good as ours.
	_ = os.Remove(dir)
	if err := os.Rename(filepath.Join(work, "libs"), dir); err != nil && !hasJars(dir) {
		return fmt.Errorf("%w: %w", ErrKafka, err)
	}
	return nil
}

func hasJars(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "kafka_2.13-"+Version+".jar"))
	return err == nil
}

func fetchJars(ctx context.Context, work string) error {
	if err := os.WriteFile(filepath.Join(work, "pom.xml"), []byte(pom), 0o600); err != nil {
		return fmt.Errorf("%w: %w", ErrKafka, err)
	}
	cmd := exec.CommandContext(ctx, "mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=libs")
	cmd.Dir = work
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%w: mvn: %w: %s", ErrKafka, err, out.Bytes()[max(0, out.Len()-2000):])
	}
	return nil
}
