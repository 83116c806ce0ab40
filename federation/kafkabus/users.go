package kafkabus

// This file creates the users of the brokers.

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"

	"github.com/segmentio/kafka-go"
)

// scramIterations is Kafka's default. More would slow down every login, and add nothing to a random password.
const scramIterations = 4096

// SetUser creates a SCRAM user, or replaces its password. The password must be printable ASCII. The bus's user needs
// the permission Alter on the cluster. Call Make afterwards, which waits until every broker knows the user. Errors:
// ErrOptions for a mechanism other than SCRAM, ErrBus with what was refused, ErrClosed, the context's.
func (b *Bus) SetUser(ctx context.Context, mechanism, user, password string) error {
	credential := kafka.UserScramCredentialsUpsertion{
		Name: user, Mechanism: kafka.ScramMechanismSha512, Iterations: scramIterations, Salt: []byte(rand.Text()),
	}
	hash := sha512.New
	if mechanism == MechanismSCRAM256 {
		credential.Mechanism, hash = kafka.ScramMechanismSha256, sha256.New
	} else if mechanism != MechanismSCRAM512 {
		return fmt.Errorf("%w: cannot create a user for the mechanism %q", ErrOptions, mechanism)
	}
	inner, cancel, err := b.callContext(ctx)
	if err != nil {
		return err
	}
	defer cancel()
	credential.SaltedPassword, err = pbkdf2.Key(hash, password, credential.Salt, scramIterations, hash().Size())
	if err == nil {
		err = b.findController(inner)
	}
	if err != nil {
		return b.callError(ctx, err)
	}
	res, err := b.transport.admin().AlterUserScramCredentials(inner, &kafka.AlterUserScramCredentialsRequest{
		Upsertions: []kafka.UserScramCredentialsUpsertion{credential},
	})
	switch {
	case err != nil:
	case len(res.Results) != 1:
		err = errNoAnswer
	default:
		err = res.Results[0].Error
	}
	if err != nil {
		return b.callError(ctx, fmt.Errorf("create the user %s: %w", user, err))
	}
	return nil
}
