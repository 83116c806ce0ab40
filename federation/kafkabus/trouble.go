package kafkabus

// This file turns the errors of Kafka into what an operator has to do.

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/segmentio/kafka-go"

	"gongji/federation"
)

// TroubleKind is what an operator has to look after.
type TroubleKind string

// The kinds of trouble.
const (
	TroublePassword    TroubleKind = "password"    // the login is refused, or one is asked for and none is set
	TroubleCertificate TroubleKind = "certificate" // TLS: one side refuses the other's certificate
	TroubleRight       TroubleKind = "right"       // logged in, and an ACL is missing
	TroubleTopic       TroubleKind = "topic"       // there is no such topic
	TroubleBroker      TroubleKind = "broker"      // no broker answers
	TroubleQuota       TroubleKind = "quota"       // the brokers hold this program back
	TroubleSetting     TroubleKind = "setting"     // a setting of a topic stops payments
)

// TroubleKinds are all kinds, in the order in which an operator comes to them.
func TroubleKinds() []TroubleKind {
	return []TroubleKind{
		TroubleBroker, TroubleCertificate, TroublePassword, TroubleRight, TroubleTopic, TroubleSetting, TroubleQuota,
	}
}

// Trouble is one thing that keeps the bus, or some of its topics, from working. Its text says cause and cure, in
// English and in Chinese.
type Trouble struct { //nolint:errname // the word that operators read, in metrics too
	Kind  TroubleKind
	Names []string // the topics, or the brokers' addresses, that it is about
	Cause error    // what the broker or the network said; may be nil

	// For TroubleSetting, Setting is the setting's name, followed by "=" and its value if that is known. Wanted is what
	// would work.
	Setting, Wanted string
}

// Troubles are what is wrong at one time, as an error.
type Troubles []*Trouble //nolint:errname // see Trouble

// troubleText is a trouble in words; %s stands for the names.
type troubleText struct{ english, chinese string }

var troubleTexts = map[TroubleKind]troubleText{
	TroublePassword: {
		"Kafka at %s rejected the login: check kafka.sasl (mechanism, user), the password file, and the user's account " +
			"on the brokers. The password file is reloaded when it changes",
		"Kafka（%s）拒绝登录：请检查 kafka.sasl 的机制、用户和口令文件（文件修改后自动重新读取），以及 Kafka 一侧的用户",
	},
	TroubleCertificate: {
		"TLS with Kafka at %s failed: check kafka.tls (ca_file, cert_file, key_file, server_name), the validity dates of " +
			"both certificates, and whether this port uses TLS. The files are reloaded when they change",
		"与 Kafka（%s）的 TLS 连接失败：请检查 kafka.tls 的 ca_file、cert_file、key_file、server_name、双方证书的有效期，" +
			"以及该端口是否启用 TLS；文件修改后自动重新读取",
	},
	TroubleRight: {
		"the Kafka user lacks a permission on %s: ask the Kafka administrator to add the ACLs that `gateway kafka needs` " +
			"prints",
		"Kafka 用户缺少对 %s 的权限：请 Kafka 管理员按 `gateway kafka needs` 的输出添加 ACL",
	},
	TroubleTopic: {
		"Kafka has no topic %s: ask the Kafka administrator to create the topics that `gateway kafka needs` prints",
		"Kafka 上没有主题 %s：请 Kafka 管理员按 `gateway kafka needs` 的输出创建",
	},
	TroubleSetting: {
		"the Kafka topic %s has a setting that stops payments",
		"Kafka 主题 %s 的设置会导致支付中断",
	},
	TroubleQuota: {
		"Kafka at %s is throttling this region with a quota: ask the Kafka administrator to raise the quota for this " +
			"user or client",
		"Kafka（%s）因配额限制了本统筹区的速率：请 Kafka 管理员提高该用户或客户端的配额",
	},
	TroubleBroker: {
		"no Kafka broker responds at %s: check kafka.brokers or --brokers, the brokers' advertised.listeners, the " +
			"network, and whether the brokers are running",
		"Kafka（%s）无响应：请检查 kafka.brokers 或 --brokers、Broker 的 advertised.listeners、网络以及 Kafka 是否在运行",
	},
}

// namesShown bounds how many topics a text names; hundreds may be missing at once.
const namesShown = 8

// Error is cause and cure, in English and in Chinese, and what the other side said.
func (t *Trouble) Error() string {
	english, chinese := t.Describe()
	out := english + " / " + chinese
	if t.Cause != nil {
		out += " (" + t.Cause.Error() + ")"
	}
	return out
}

// Describe returns the problem and its suggested fix in English and in Chinese, without the Cause.
func (t *Trouble) Describe() (string, string) {
	names := strings.Join(t.Names[:min(len(t.Names), namesShown)], ", ")
	english, chinese := names, names
	if more := len(t.Names) - namesShown; more > 0 {
		english, chinese = fmt.Sprintf("%s and %d more", names, more), fmt.Sprintf("%s 等 %d 个", names, len(t.Names))
	}
	text := cmp.Or(troubleTexts[t.Kind], troubleTexts[TroubleBroker])
	if t.Kind == TroubleTopic && slices.Equal(t.Names, []string{federation.OfficeInbox().Topic()}) {
		text = troubleText{
			"Kafka has no topic %s: the federation authority creates it with `gateway office needs`",
			"Kafka 上没有主题 %s：请联盟办公室用 `gateway office needs` 创建",
		}
	} else if t.Kind == TroubleTopic && slices.ContainsFunc(t.Names, isInboxTopic) {
		text.english += ". For an inbox, the region that reads it runs this command"
		text.chinese += "；收件箱由读取它的统筹区执行该命令创建"
	}
	english, chinese = fmt.Sprintf(text.english, english), fmt.Sprintf(text.chinese, chinese)
	switch {
	case t.Kind != TroubleSetting:
		return english, chinese
	case strings.HasPrefix(t.Setting, minInSync):
		return fmt.Sprintf("%s (%s): ask the Kafka administrator to add or repair replicas, or to lower it, so that %s",
				english, t.Setting, t.Wanted),
			fmt.Sprintf("%s（%s）：请 Kafka 管理员增加或修复副本，或调低该值，使 %s", chinese, t.Setting, t.Wanted)
	default:
		return fmt.Sprintf("%s (%s): ask the Kafka administrator to set %s", english, t.Setting, t.Wanted),
			fmt.Sprintf("%s（%s）：请 Kafka 管理员设置 %s", chinese, t.Setting, t.Wanted)
	}
}

func isInboxTopic(name string) bool { return strings.HasPrefix(name, federation.InboxPrefix) }

// IsAboutPeers reports whether the only problem is that the inboxes of other regions are missing or have a wrong
// setting. The region self cannot fix this, and its payments with all remaining regions work.
func (t *Trouble) IsAboutPeers(self federation.Region) bool {
	return (t.Kind == TroubleTopic || t.Kind == TroubleSetting) && !slices.ContainsFunc(t.Names, func(name string) bool {
		return !isInboxTopic(name) || name == federation.Inbox(self).Topic()
	})
}

// Unwrap is the cause.
func (t *Trouble) Unwrap() error { return t.Cause }

// Error is every trouble's text, one a line.
func (t Troubles) Error() string {
	lines := make([]string, len(t))
	for i, one := range t {
		lines[i] = one.Error()
	}
	return strings.Join(lines, "\n")
}

// Unwrap gives each trouble.
func (t Troubles) Unwrap() []error {
	all := make([]error, len(t))
	for i, one := range t {
		all[i] = one
	}
	return all
}

// troubleOf returns an error as the Trouble that tells an operator what to do, or as it is if it is temporary.
func (b *Bus) troubleOf(topic string, err error) error {
	var known *Trouble
	if err == nil || errors.As(err, &known) {
		return err
	}
	kind := troubleKindOf(err)
	switch kind {
	case "":
		return err
	case TroubleTopic, TroubleRight:
		return &Trouble{Kind: kind, Names: []string{topic}, Cause: err}
	case TroublePassword, TroubleCertificate, TroubleBroker, TroubleQuota, TroubleSetting:
	}
	return &Trouble{Kind: kind, Names: b.o.Brokers, Cause: err}
}

// troubleKindOf sorts errors; "" for what passes by itself, as an election of a topic's leader.
func troubleKindOf(err error) TroubleKind {
	var code kafka.Error
	switch {
	case errors.Is(err, context.Canceled):
		return ""
	case isCertificateError(err):
		return TroubleCertificate
	case isMissingTopic(err):
		return TroubleTopic
	case !errors.As(err, &code):
		return TroubleBroker // all that is no word of a broker comes from the connection
	}
	switch code { //nolint:exhaustive // the others pass by themselves, or name themselves
	case kafka.SASLAuthenticationFailed, kafka.UnsupportedSASLMechanism, kafka.IllegalSASLState:
		return TroublePassword
	case kafka.TopicAuthorizationFailed, kafka.ClusterAuthorizationFailed:
		return TroubleRight
	case kafka.BrokerNotAvailable, kafka.NetworkException:
		return TroubleBroker
	default:
		return ""
	}
}

// isCertificateError: TLS failed, on this side or, by an alert, on the other.
func isCertificateError(err error) bool {
	return errors.As(err, new(*tls.CertificateVerificationError)) || errors.As(err, new(tls.AlertError)) ||
		errors.As(err, new(tls.RecordHeaderError)) || errors.As(err, new(x509.UnknownAuthorityError)) ||
		errors.As(err, new(x509.HostnameError)) || errors.As(err, new(x509.CertificateInvalidError)) ||
		strings.Contains(err.Error(), "remote error: tls: ") // crypto/tls has no type for an alert that it receives
}
