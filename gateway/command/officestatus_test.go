package command_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func rejectRecords(r kmsg.Request) kmsg.Response {
	request, _ := r.(*kmsg.ProduceRequest)
	response := kmsg.NewPtrProduceResponse()
	response.Version = request.Version
	for _, topic := range request.Topics {
		rejected := kmsg.ProduceResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
		for _, p := range topic.Partitions {
			rejected.Partitions = append(rejected.Partitions,
				kmsg.ProduceResponseTopicPartition{Partition: p.Partition, ErrorCode: kerr.TopicAuthorizationFailed.Code})
		}
		response.Topics = append(response.Topics, rejected)
	}
	return response
}

// TestStatusFailsAfterAFailedPublication: the folder has the renewed directory, but the regions' one expires.
func TestStatusFailsAfterAFailedPublication(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 2)
	brokers, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "gongji.directory"))
	o.check(err)
	t.Cleanup(brokers.Close)
	brokers.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		brokers.KeepControl()
		return rejectRecords(r), nil, true
	})
	o.report(o.members[0], nil)
	o.ahead = 107 * officeDay
	o.must(o.renew)
	o.must(signAs("a"))
	o.must(signAs("b"))
	online := onlineLine + " --brokers " + brokers.ListenAddrs()[0]
	if said, err := o.want(online); err == nil {
		t.Fatal(said)
	}
	o.mustRefuse(o.status, "FAIL +directory.*not completely published")
	o.mustRefuse(onlineLine, "no region would receive")
	o.mustRefuse(o.status, "FAIL +directory.*not completely published")
	o.must(publishLine + o.kafka + " --create-topic")
	o.must(o.status)
}

// TestStatusFailsIfItStopsReadingReports: a veto must be published before its key becomes valid.
func TestStatusFailsIfItStopsReadingReports(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 2)
	o.report(o.members[0], nil)
	const blind = "office status --office @office"
	o.mustRefuse(blind, "FAIL +inbox.*gateway office needs")
	o.must(o.status)
	o.ahead = 8 * officeDay
	o.mustRefuse(blind, "FAIL +inbox")
	o.must(blind+" --offline", "warn +members.*not read recently")
	o.must(o.status)
}

// TestShortListFailsTheStatusOnlyAtItsEnd: a status that always failed would hide requests and vetoes.
func TestShortListFailsTheStatusOnlyAtItsEnd(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 2)
	o.report(o.members[0], nil)
	o.write("external.kek", strings.Repeat("ab", 32)+"\n")
	const ring = " --keys @external --kek-file @external.kek"
	o.must("cert root --name External --out @external.pem" + ring)
	o.must("cert revoke --ca @external.pem --list @external.crl --serial 01 --days 7" + ring)
	o.must("directory trust --authority @external.pem --crl @external.crl" + onDraft)
	o.publish()
	o.must(o.status, "warn +directory.*revocation list")
	o.ahead = 6 * officeDay
	o.mustRefuse(o.status, "FAIL +directory.*revocation list", "directory trust --crl")
}
