package hostile

// The fourth member can run in its own process, with its keys and the broker's address. The process that started it
// sends orders to its standard input and reads the answers from its standard output, one JSON document each. It ends
// with its input.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"time"

	"gongji/federation"
	"gongji/testnet/poll"
)

// question is one order to the process; one field is set.
type question struct {
	Facts *Facts     `json:"facts,omitempty"` // make the list of attacks
	Send  *int       `json:"send,omitempty"`  // the place of an attack in the list
	Flood *FloodPlan `json:"flood,omitempty"`
	Calm  bool       `json:"calm,omitempty"`
}

// answer is the process's answer; Error is empty when all went well.
type answer struct {
	Error   string            `json:"error,omitempty"`
	Attacks []attackWithStage `json:"attacks,omitempty"`
	Offset  int64             `json:"offset,omitempty"`
	Flooded FloodResult       `json:"flooded,omitzero"`
}

// attackWithStage is an attack with its stage, which Attack leaves out of JSON.
type attackWithStage struct {
	Attack

	Stage Stage `json:"stage"`
}

// Serve is the main function of the process: it follows the orders from in and answers on out, until in or ctx ends.
func Serve(ctx context.Context, data string, brokers []string, in io.Reader, out io.Writer) error {
	x, err := NewFourthMember(data, brokers...)
	if err != nil {
		return err
	}
	questions, answers := json.NewDecoder(in), json.NewEncoder(out)
	for ctx.Err() == nil {
		var q question
		if err = questions.Decode(&q); err != nil {
			break
		}
		if err = answers.Encode(x.answerQuestion(ctx, &q)); err != nil {
			break
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return errors.Join(err, x.Close())
}

func (x *FourthMember) answerQuestion(ctx context.Context, q *question) answer {
	var a answer
	var err error
	switch {
	case q.Facts != nil:
		var list []Attack
		list, err = x.Attacks(ctx, *q.Facts)
		for i := range list {
			a.Attacks = append(a.Attacks, attackWithStage{list[i], list[i].Stage})
		}
	case q.Send != nil:
		a.Offset, err = x.Send(ctx, *q.Send)
	case q.Flood != nil:
		err = x.Flood(ctx, *q.Flood)
	case q.Calm:
		a.Flooded, err = x.EndFlood(ctx)
	}
	if err != nil {
		a.Error = err.Error()
	}
	return a
}

// Process is the fourth member in its own process. For one goroutine.
type Process struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *json.Decoder
}

var _ Attacker = (*Process)(nil)

// processEnd bounds how long the process may take to end.
const processEnd = 5 * time.Second

// ErrProcess: the fourth member's process has failed.
var ErrProcess = errors.New("hostile: the fourth member's process failed")

// Start starts cmd, which must call Serve. The process ends with its input, so it does not outlive this one.
func Start(cmd *exec.Cmd) (*Process, error) {
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, errors.Join(err, in.Close())
	}
	cmd.WaitDelay = processEnd
	if err = cmd.Start(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrProcess, err)
	}
	return &Process{cmd, in, json.NewDecoder(out)}, nil
}

// Close ends the process, and returns the CPU time that it took.
func (p *Process) Close() (time.Duration, error) {
	err := errors.Join(p.in.Close(), p.cmd.Wait())
	if s := p.cmd.ProcessState; s != nil {
		return s.UserTime() + s.SystemTime(), err
	}
	return 0, err
}

// PID is the process's id.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// sendQuestion sends one order and reads the answer. When ctx ends, the process is killed by whoever started it, and
// the read fails.
func (p *Process) sendQuestion(q question) (answer, error) {
	raw, err := json.Marshal(q)
	if err == nil {
		_, err = p.in.Write(append(raw, '\n'))
	}
	var a answer
	if err == nil {
		err = p.out.Decode(&a)
	}
	if err == nil && a.Error != "" {
		err = errors.New(a.Error)
	}
	if err != nil {
		return a, fmt.Errorf("%w: %w", ErrProcess, err)
	}
	return a, nil
}

// Attacks has the process make its list of attacks.
func (p *Process) Attacks(_ context.Context, facts Facts) ([]Attack, error) {
	a, err := p.sendQuestion(question{Facts: &facts})
	list := make([]Attack, len(a.Attacks))
	for i := range a.Attacks {
		list[i] = a.Attacks[i].Attack
		list[i].Stage = a.Attacks[i].Stage
	}
	return list, err
}

// Send has the process play one attack.
func (p *Process) Send(_ context.Context, place int) (int64, error) {
	a, err := p.sendQuestion(question{Send: &place})
	return a.Offset, err
}

// Flood has the process begin a flood.
func (p *Process) Flood(_ context.Context, plan FloodPlan) error {
	_, err := p.sendQuestion(question{Flood: &plan})
	return err
}

// EndFlood has the process end its flood.
func (p *Process) EndFlood(context.Context) (FloodResult, error) {
	a, err := p.sendQuestion(question{Calm: true})
	return a.Flooded, err
}

// drainQuiet is longer than a region makes a record of a flood wait before it opens the next.
const drainQuiet = 2 * time.Second

// AwaitDrained waits until no region opens records of a flood any more. A region drops those that have waited too long.
func (w *Watch) AwaitDrained(ctx context.Context, from federation.Region, f FloodResult) error {
	for last := -1.0; ; {
		sum := 0.0
		for at := range f.Records {
			read, err := w.countRecordsRead(ctx, at, from)
			if err != nil {
				return err
			}
			sum += read
		}
		if sum == last {
			return nil
		}
		if last = sum; !poll.Pause(ctx, drainQuiet) {
			return fmt.Errorf("hostile: the regions are still reading a flood: %w", ctx.Err())
		}
	}
}
