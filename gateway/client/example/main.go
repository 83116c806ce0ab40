// Command example runs a payment through its whole life cycle. It uses the testnet's Shanghai region and two of its
// synthetic people.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"gongji/gateway/client"
)

func main() {
	if len(os.Args) != 7 {
		fmt.Fprintln(os.Stderr, "arguments: NODE[,NODE...] KEY_ID KEY_FILE NOTICE_PORT APP_KEY_ID APP_KEY_FILE")
		os.Exit(2)
	}
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

type hospital struct {
	gateway        *client.Client
	app            *client.Client // another platform, which creates grants and shows statements
	check          client.NoticeCheck
	inbox          chan client.Notice
	payer, patient client.Person
	ahead          time.Duration // how far the testnet's clock was advanced
	day            string
}

// pay settles a bill, and then cancels it.
func (h *hospital) pay(ctx context.Context) error {
	id := client.NewRequestID() // a real platform stores each id with its request before it sends that
	request := client.PaymentRequest{
		RequestID: id, Beneficiary: h.patient, Purpose: "outpatient", VisitID: "visit-" + id, VisitDate: h.day,
		Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: h.patient.IDNumber},
		Institution: client.Institution{Code: "H31000000001", Kind: "hospital"},
		Bill:        client.Bill{ID: "bill-" + id, Total: "50.00", FundPaid: "30.00", SelfBorne: "20.00"},
		Amount:      "20.00",
	}
	result := h.gateway.Settle(ctx, request)
	if !result.Final { // A real platform settles the stored request again later, or gives up and reverses it.
		return errors.Join(fmt.Errorf("the bill is pending: %s", result.Reason), result.Cause)
	}
	fmt.Println("bill", result.Result, "cash", result.CashDue)
	if result.Result != client.ResultPaid {
		fmt.Println("reason", result.Reason)
		return nil
	}
	if err := h.cancel(ctx, request); err != nil {
		return err
	}
	if err := h.awaitRefund(ctx, result.Payment.PaymentID); err != nil {
		return err
	}
	return h.printStatement(ctx, result.Payment.PaymentID)
}

// cancel reverses a request. A real platform stores that decision first, and also calls again after an error.
func (h *hospital) cancel(ctx context.Context, request client.PaymentRequest) error {
	result := h.gateway.Reverse(ctx, request)
	for result.Reason == client.ReasonInProgress { // Each call waits for a few seconds.
		result = h.gateway.Reverse(ctx, request)
	}
	if !result.Final {
		return errors.Join(fmt.Errorf("the reversal is pending: %s", result.Reason), result.Cause)
	}
	fmt.Println("bill", result.Result, "relatives", result.RelativesPaid)
	return nil
}

func connect(nodes, keyID, keyFile string) (*client.Client, error) {
	sign, err := client.LoadKey(keyID, keyFile)
	if err != nil {
		return nil, err
	}
	return client.New(client.Options{Nodes: strings.Split(nodes, ","), Sign: sign})
}

func run(args []string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	h := &hospital{
		inbox:   make(chan client.Notice),
		payer:   client.Person{IDType: "01", IDNumber: "310105196710056218", Name: "张梓萱", Region: "310000"},
		patient: client.Person{IDType: "01", IDNumber: "310105195112103577", Name: "张海燕", Region: "310000"},
	}
	var err error
	if h.gateway, err = connect(args[0], args[1], args[2]); err != nil {
		return err
	}
	if h.app, err = connect(args[0], args[4], args[5]); err != nil {
		return err
	}
	if err = h.readClock(ctx); err != nil {
		return err
	}
	receiver, err := h.listen(ctx, "127.0.0.1:"+args[3])
	if err != nil {
		return err
	}
	defer func() { _ = receiver.Close() }()
	grantID, err := h.grant(ctx)
	if err != nil {
		return err
	}
	if err = h.pay(ctx); err != nil {
		return err
	}
	if grantID != "" {
		if _, err = h.app.RevokeGrant(ctx, grantID, client.NewRequestID()); err != nil {
			return err
		}
	}
	_, err = h.gateway.SetNoticeAddresses(ctx, client.AddressRequest{RequestID: client.NewRequestID()})
	return err
}

// grant makes the grant and returns its id, unless the two have one already.
func (h *hospital) grant(ctx context.Context) (string, error) {
	text, err := h.app.Commitment(ctx)
	if err != nil {
		return "", err
	}
	made, err := h.app.CreateGrant(ctx, client.GrantRequest{
		RequestID: client.NewRequestID(), Payer: h.payer, Beneficiary: h.patient, Relation: "parent", Channel: "portal",
		Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmVk"}, ValidFrom: h.day,
	})
	if p, ok := errors.AsType[*client.ProblemError](err); ok && p.Problem.Code == "duplicate_grant" {
		fmt.Println("grant exists")
		return "", nil
	}
	if err != nil {
		return "", err
	}
	fmt.Println("grant", made.Status)
	return made.GrantID, nil
}

func (h *hospital) awaitRefund(ctx context.Context, paymentID string) error {
	var notice client.Notice
	for notice.RefundID == "" || notice.PaymentID != paymentID || notice.Status == client.RefundRequested {
		select {
		case notice = <-h.inbox:
		case <-ctx.Done():
			return fmt.Errorf("no notice was received: %w", ctx.Err())
		}
	}
	fmt.Println("notice", notice.Kind, notice.Status, notice.Amount)
	return nil
}

func (h *hospital) printStatement(ctx context.Context, paymentID string) error {
	request := client.StatementRequest{Person: h.payer, Role: client.RolePayer, From: h.day, To: h.today()}
	for {
		page, err := h.app.Statement(ctx, request)
		for _, entry := range page.Entries {
			if entry.PaymentID == paymentID {
				fmt.Println("statement", entry.Kind, entry.Amount)
			}
		}
		if err != nil || page.NextCursor == "" {
			return err
		}
		request.Cursor = page.NextCursor
	}
}

// listen has notices posted to an address of this computer, until the server is closed.
func (h *hospital) listen(ctx context.Context, address string) (*http.Server, error) {
	keys, err := h.gateway.NoticeKeys(ctx) // a platform that runs for long fetches them again on client.ErrNoticeKey
	if err != nil {
		return nil, err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	own, err := h.gateway.SetNoticeAddresses(ctx, client.AddressRequest{
		RequestID: client.NewRequestID(), Addresses: []string{"http://" + address + "/notices"},
	})
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	h.check = client.NoticeCheck{Platform: own.Platform, Keys: keys}
	server := &http.Server{Handler: http.HandlerFunc(h.receive), ReadTimeout: 10 * time.Second}
	go func() { _ = server.Serve(listener) }()
	return server, nil
}

func (h *hospital) receive(w http.ResponseWriter, r *http.Request) {
	body, errRead := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
	list, err := h.check.Read(r.Header, body, h.now())
	if errRead != nil || err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	for _, notice := range list.Notices {
		select {
		case h.inbox <- notice: // a real platform stores it, once for each number and time
		case <-r.Context().Done():
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
	}
}

// readClock follows the testnet's clock, which may have been advanced. A real platform uses its own clock.
func (h *hospital) readClock(ctx context.Context) error {
	response, err := h.gateway.Do(ctx, client.Request{Method: http.MethodGet, Path: "/v1/info"})
	if err != nil {
		return err
	}
	regionTime, err := http.ParseTime(response.Header.Get("Date"))
	if err != nil {
		return err
	}
	h.ahead = time.Until(regionTime)
	h.day = h.today()
	return nil
}

func (h *hospital) now() time.Time { return time.Now().Add(h.ahead) }

// today is the business day, which is Beijing's.
func (h *hospital) today() string { return client.FormatTime(h.now())[:len(time.DateOnly)] }
