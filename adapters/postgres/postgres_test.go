package postgres_test

import (
	"cmp"
	"errors"
	"strings"
	"testing"

	"gongji/adapters/postgres"
)

// TestMigrationSQL: those who run SQL by hand get all of it, for their schema and the gateway's user.
func TestMigrationSQL(t *testing.T) {
	t.Parallel()
	sql, err := postgres.MigrationSQL("kin", "host=db.example user=gateway sslmode=verify-full")
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range []string{
		"create schema if not exists kin;", "create table kin.hold (", "(version) values (1);", `in schema kin to "gateway";`,
	} {
		if !strings.Contains(sql, part) {
			t.Errorf("%q is missing", part)
		}
	}
	if strings.Contains(sql, "{schema}") {
		t.Error("a schema is not named")
	}
}

// TestInvalidConnectionIsNotQuoted: the error shows the expected form, and nothing of the connection.
func TestInvalidConnectionIsNotQuoted(t *testing.T) {
	t.Parallel()
	for _, connection := range []string{
		"", "sesame", "user=gateway password=sesame", "host='' password=sesame", "postgres://gateway:sesame@/region",
		"# 核心库\nhost = 127.0.0.1\nuser = gateway\npassword = sesame",
		"Host=127.0.0.1; Database=region; Username=gateway; Password=sesame; SSL Mode=Require",
		"jdbc:postgresql://127.0.0.1/region?user=gateway&password=sesame",
		"jdbc:postgresql:region?password=sesame&host=127.0.0.1",
		"host=127.0.0.1;user=gateway;password=sesame", "host=/run;password=sesame",
		"host=127.0.0.1 user=gateway，password=sesame", "host=127.0.0.1 dbname= password=sesame",
		"host=127.0.0.1 password=open sesame", "host=127.0.0.1 sslrootcert=ca.pem,password=sesame",
		"postgres://gateway:sesame@127.0.0.1:port/region", "postgres://gateway：sesame@127.0.0.1/region",
		"postgres://gateway:open@sesame@127.0.0.1/region", "postgres://gateway:open@sesame/1@127.0.0.1/region",
	} {
		_, err := postgres.MigrationSQL("gongji", cmp.Or(connection, " "))
		if !errors.Is(err, postgres.ErrSetup) || strings.Contains(err.Error(), "sesame") ||
			!strings.Contains(err.Error(), "host=HOST") {
			t.Errorf("%q: %v", connection, err)
		}
	}
}

// TestPlaintextIsAChoice: a connection to another machine must say whether it uses TLS.
func TestPlaintextIsAChoice(t *testing.T) {
	t.Parallel()
	for connection, isValid := range map[string]bool{
		"host=/run/postgresql": true, "host=localhost,127.0.0.2,::1": true, "postgres://[::1]:5432/region": true,
		"host=db.invalid sslmode=verify-full": true, "sslmode = 'disable'\nhost = db.invalid": true,
		"postgresql://a:b%40c@db.invalid,db2.invalid:1/region?sslmode=prefer": true,
		"postgres://db.invalid?ssl=true":                                      true,

		"postgres:///region?host=/run&user=a@b": true,

		"host=db.invalid": false, "host=localhost,192.0.2.1": false, "postgres://a:b@db.invalid/region": false,
		"host=db.invalid sslmode=''": false, "host=db.invalid password=sslmode=disable": false,
	} {
		_, err := postgres.MigrationSQL("gongji", connection)
		if isValid != (err == nil) || err != nil && !strings.Contains(err.Error(), "add sslmode=verify-full") {
			t.Errorf("%q: %v", connection, err)
		}
	}
}
