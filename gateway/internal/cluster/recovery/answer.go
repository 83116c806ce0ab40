package recovery

// This file is the peer's side. It resumes the link, and returns the messages that the two regions have exchanged.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/record"
)

const (
	// pageBytes bounds the messages of one response, so that it fits into a body.
	pageBytes = federation.BodyMax - 2048
	// keptOverhead is more than what a message needs in a response besides its data.
	keptOverhead    = 96
	announcementMax = 512 // bytes of a key id and a signature
	// clockSlack is how far the clocks of two clusters of one region may differ.
	clockSlack = 5 * time.Minute
	// archiveWait is how long a peer has to wait for an archive that is missing or corrupted here. After that, its
	// recovery continues with an alarm, because the file may be lost.
	archiveWait = 15 * time.Minute
)

var errForm = errors.New("recovery: malformed query or response")

// Answer responds to the query of a peer that is recovering.
func (r *Rebuilder) Answer(ctx context.Context, peer federation.Region, query []byte) ([]byte, error) {
	ask := new(ledger.RecoveryAsk)
	if record.Decode(query, ask) != nil || len(ask.Announcement.KeyID)+len(ask.Announcement.Signature) > announcementMax {
		return nil, errForm
	}
	tell := &ledger.RecoveryTell{Announcement: ask.Announcement}
	var err error
	if tell.Waits, err = r.follow(ctx, peer, ask); err == nil && tell.Waits == "" {
		err = r.Log.Read(ctx, func(s consensus.Reader) error {
			return r.addMessages(ctx, r.Ledger.View(s), peer, ask, tell)
		})
	}
	return record.Encode(tell), err
}

// follow resumes the link if that needs no operators. It returns what the peer has to wait for, or "".
func (r *Rebuilder) follow(ctx context.Context, peer federation.Region, ask *ledger.RecoveryAsk) (string, error) {
	began := ask.Announcement.Epoch
	link, err := leader.ReadState(ctx, r.Log, r.Ledger, func(v ledger.View) (ledger.LinkRecord, error) {
		return v.Link(peer)
	})
	if err != nil || link.HasFollowed(began) && link.IsRecovering() {
		return "", err
	}
	if waits := link.CheckFollow(r.Now(), began); waits != "" {
		return waits, nil
	}
	return "", r.propose(ctx, &ledger.FollowRecovery{
		Peer: peer, Began: began, LostFrom: ask.LostFrom, OwnEpoch: r.NewEpoch(),
	})
}

// addMessages adds a page of the messages from before the peer's recovery and this side's new epoch.
func (r *Rebuilder) addMessages(
	ctx context.Context, v ledger.View, peer federation.Region, ask *ledger.RecoveryAsk, tell *ledger.RecoveryTell,
) error {
	link, err := v.Link(peer)
	if err != nil {
		return err
	}
	source, err := r.Archives.Open(v, time.Time{})
	if err != nil {
		return err
	}
	after := ledger.MessagePlace{Peer: peer, Epoch: ask.Epoch, Number: ask.Number}
	err = errors.Join(r.readPage(source, after, link.Out.Epoch, ask, tell), source.Close())
	if !errors.Is(err, archive.ErrMissing) && !errors.Is(err, archive.ErrArchive) {
		return err
	}
	r.Logger.ErrorContext(ctx, "failed to read the messages that a restored peer needs; put an intact copy "+
		"of the archive on this node", slog.String("peer", string(peer)), slog.String("error", err.Error()))
	if link.IsRecovering() && r.Now().Sub(link.Recovery.Since) < archiveWait {
		tell.Messages, tell.Waits = nil, ledger.WaitsUnreachable
		return nil
	}
	// A message that is out of order ends the reading, and makes the peer raise the alarm evidence_rejected.
	tell.Messages = append(tell.Messages, ledger.KeptMessage{})
	return nil
}

// readPage reads the messages after a place. ownEpoch is this side's new epoch.
func (r *Rebuilder) readPage(
	source *archive.Reader, after ledger.MessagePlace, ownEpoch uint64, ask *ledger.RecoveryAsk,
	tell *ledger.RecoveryTell,
) error {
	size := 0
	add := func(m ledger.KeptMessage) bool {
		if size += len(m.Data) + keptOverhead; size > pageBytes {
			return false
		}
		tell.Messages = append(tell.Messages, m)
		return true
	}
	if ask.Own {
		return source.ReceivedAfter(after, func(e *ledger.Evidence, index int) bool {
			proof, _ := evidence.ProofOf(r.Sealer.Hash, e, index) // the asker rejects an empty proof
			return e.Parcel.Epoch < ask.Announcement.Epoch && add(ledger.KeptMessage{
				Epoch: e.Parcel.Epoch, Number: e.Parcel.Messages[index].Number, Data: federation.EncodeProof(proof.Blind()),
			})
		})
	}
	return source.SentAfter(after, func(epoch, number uint64, m *ledger.OutMessage) bool {
		kept := ledger.KeptMessage{Epoch: epoch, Number: number, Data: m.Body, At: m.At}
		if m.Persons != nil {
			kept.PersonsDigest = m.Persons.Digest
		}
		return epoch < ownEpoch && add(kept)
	})
}

func (r *Rebuilder) announcementText(epoch uint64) []byte {
	return fmt.Appendf(nil, "gongji recovery 1\nregion %s\nepoch %d\n", r.Self, epoch)
}

// StopIfReplaced stops this cluster if a peer's response has the region's own signed announcement of a later recovery.
func (r *Rebuilder) StopIfReplaced(ctx context.Context, peer federation.Region, response []byte) {
	tell, in := new(ledger.RecoveryTell), r.Ledger.InForce()
	a := &tell.Announcement
	if record.Decode(response, tell) != nil || in.Directory == nil || a.Epoch <= in.History.Epoch ||
		a.Epoch > r.NewEpoch()+uint64(clockSlack.Microseconds()) { // a wrong clock must not stop every later cluster
		return
	}
	key, listed := in.Directory.Key(r.Self, a.KeyID)
	if !listed || key.Use != federation.UseSign || key.Revoked ||
		r.Sealer.Verify(key.Public, r.announcementText(a.Epoch), a.Signature) != nil {
		return
	}
	if err := r.propose(ctx, &ledger.Supersede{Source: string(peer), Epoch: a.Epoch}); err != nil {
		r.Logger.ErrorContext(ctx, "another cluster has recovered this region: stop this node",
			slog.String("peer", string(peer)), slog.String("error", err.Error()))
	}
}
