package sqlcore

// This file has the statements for the adapter's own tables.

import (
	"strconv"
	"strings"

	"gongji/adapters"
)

// queries are the statements in one dialect, with the schema's name in them.
type queries struct {
	hold, newHold, putHold, hasHold, openHolds, wasUsed  string
	act, newAct, finishAct, hasAct, putGeneration        string
	account, newAccount, putAccount, held, heldAt        string
	newMovement, entries, clock, barrier, lockGeneration string

	putTakeover, lastMoved, putReturned, accountOfHold string
}

func newQueries(d Dialect) queries {
	fill := strings.NewReplacer("{schema}", d.Schema, "{now}", d.Now, "{bytewise}", d.Bytewise).Replace
	const lockAccount = `select account, held, taken, balance, movements, changed, year, opening from {schema}.account
		where account = `
	return queries{
		hold: fill(`select account, asked, floor, state, reason, held, taken, capture, captured, refunded
			from {schema}.hold where ref = $1`),
		newHold: fill(`insert into {schema}.hold
			(ref, state, capture, captured, refunded, account, asked, floor, reason, held, taken, placed)
			values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, {now})`),
		putHold: fill("update {schema}.hold set state = $2, capture = $3, captured = $4, refunded = $5 where ref = $1"),
		hasHold: fill("select 1 from {schema}.hold where ref = $1"),
		openHolds: fill(`select ref, held, placed from {schema}.hold where state = 1 and ref{bytewise} > $1
			order by ref{bytewise} limit $2`),
		wasUsed: fill("select 1 from {schema}.hold where substr(ref, 1, " + strconv.Itoa(len(adapters.CheckRefPrefix)) +
			") <> $1 limit 1"),

		act: fill("select subject, amount, state, reason, captured from {schema}.act where kind = $1 and ref = $2"),
		newAct: fill(`insert into {schema}.act (kind, ref, subject, amount, state, reason, captured, asked)
			values ($1, $2, $3, $4, $5, $6, $7, {now})`),
		finishAct: fill(`update {schema}.act set state = $5, reason = $6, captured = $7
			where kind = $1 and ref = $2 and subject = $3 and amount = $4 and state = 1`),
		hasAct:        fill("select 1 from {schema}.act where kind = $1 and ref = $2"),
		putReturned:   fill("update {schema}.act set amount = 0, captured = $3 where kind = $1 and ref = $2"),
		putGeneration: fill("update {schema}.act set amount = $3, asked = {now} where kind = $1 and ref = $2"),

		account:       fill(lockAccount + "$1 for update"),
		accountOfHold: fill(lockAccount + "(select account from {schema}.hold where ref = $1) for update"),
		newAccount:    fill("insert into {schema}.account (account) values ($1) " + d.IgnoreAccount),
		putAccount: fill(`update {schema}.account set held = $2, taken = $3, balance = $4, movements = $5,
			changed = $6, year = $7, opening = $8 where account = $1`),
		held: fill("select held, taken, year, opening, 0 from {schema}.account where account = $1"),
		heldAt: fill(`select held, taken, year, opening, coalesce((select m.held from {schema}.movement m
			where m.account = $1 and m.at < $2 order by m.seq desc limit 1), 0) from {schema}.account where account = $1`),

		newMovement: fill(`insert into {schema}.movement (account, seq, at, kind, ref, amount, balance, held)
			values ($1, $2, $3, $4, $5, $6, $7, $8)`),
		entries: fill(`select id, seq, at, kind, ref, amount, balance, held from {schema}.movement
			where at >= $1 and at < $2 and at >= $3 and (at > $3 or id > $4) order by at, id limit $5`),
		clock: "select " + d.Now, barrier: fill(d.Barrier), lockGeneration: fill(d.LockGeneration),

		putTakeover: fill(`update {schema}.act set subject = $3, amount = $4, asked = {now}
			where kind = $1 and ref = $2 and amount < $4`),
		lastMoved: fill("select at from {schema}.movement order by at desc limit 1"),
	}
}
