package topology

// This file makes synthetic people from fixed seeds: the same ones at every start.

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"gongji/gateway/client"
)

// Schemes and statuses, with the codes of the national dictionaries.
const (
	Employee = "310"
	Resident = "390"

	StatusNormal     = "1"
	StatusSuspended  = "2"
	StatusTerminated = "4"
)

// Numbers of families. Each has one employee and one resident in every region.
const (
	StoryFamily = 1    // the family of the story; the only one with grants
	Families    = 80   // families in session.json, the story's included
	loadFamily  = 1001 // the first family of the load
	// DefaultLoadAccounts is how many payers' accounts the load has, all regions together.
	DefaultLoadAccounts = 3000
	// LoadAccountsMax bounds the load's accounts, since a region imports all its people at once.
	LoadAccountsMax = 60_000
	seed            = 20261122
)

// Person is one synthetic person. Money is yuan with two places.
type Person struct {
	IDNumber    string `json:"id_number"`
	Name        string `json:"name"`
	Region      string `json:"region"`
	Scheme      string `json:"scheme"`
	Status      string `json:"status"`
	Balance     string `json:"balance"`
	YearOpening string `json:"year_opening"`
	Family      int    `json:"family"`
	IDType      string `json:"id_type,omitempty"` // empty for a resident identity card
}

// ForAPI is the person as requests to a gateway carry one.
func (p Person) ForAPI() client.Person {
	return client.Person{
		IDType: cmp.Or(p.IDType, client.IDTypeResident), IDNumber: p.IDNumber, Name: p.Name, Region: p.Region,
	}
}

// Pair is a payer and a beneficiary of the load, and the visit region. All three regions differ.
type Pair struct {
	Payer       Person `json:"payer"`
	Beneficiary Person `json:"beneficiary"`
	Visit       string `json:"visit"`
}

var surnames = []string{
	"王", "李", "张", "刘", "陈", "杨", "黄", "赵", "吴", "周", "徐", "孙", "马", "朱", "胡", "郭", "何", "高", "罗", "郑",
	"梁", "谢", "宋", "唐", "许", "韩", "冯", "邓", "曹", "彭", "曾", "萧", "田", "董", "袁", "潘", "于", "蒋", "蔡", "余",
}

var givenNames = []string{
	"伟", "芳", "娜", "敏", "静", "丽", "强", "磊", "军", "洋", "勇", "艳", "杰", "娟", "涛", "明", "超", "秀英", "霞", "平",
	"建华", "桂英", "志强", "秀兰", "玉梅", "海燕", "国庆", "晓东", "文博", "子涵", "雨桐", "浩然", "思远", "佳怡", "嘉豪", "梓萱",
}

// peopleMaker draws people from a seed, each with a different identity number.
type peopleMaker struct {
	random *rand.Rand
	used   map[string]bool
}

func newPeopleMaker() *peopleMaker {
	return &peopleMaker{random: rand.New(rand.NewPCG(seed, 1)), used: map[string]bool{}} //nolint:gosec // synthetic people
}

// People returns the people of session.json: families 1 to Families. Every call returns the same.
func People() []Person {
	m := newPeopleMaker()
	people := m.storyPeople()
	regions := Regions()
	for family := StoryFamily + 1; family <= Families; family++ {
		surname := surnames[family%len(surnames)]
		for i, r := range regions {
			people = append(people, m.newEmployee(r, surname, family, family+i), m.newResident(r, surname, family, family+i))
		}
	}
	return people
}

// storyPeople makes family 1, whose members live in three provinces. Package story depends on its figures.
func (m *peopleMaker) storyPeople() []Person {
	r := Regions()
	beijing, shanghai, fuzhou := r[0], r[1], r[2]
	person := func(r Region, name, scheme, birth, balance, opening string) Person {
		return Person{
			IDNumber: m.newIdentityNumber(r.prefixes[0], birth), Name: name, Region: r.Code, Scheme: scheme,
			Status:  StatusNormal,
			Balance: balance, YearOpening: opening, Family: StoryFamily,
		}
	}
	return []Person{
		person(fuzhou, "林秀兰", Resident, "19540312", "0.00", "0.00"),
		person(fuzhou, "林海燕", Employee, "19790825", "2180.00", "3000.00"),
		person(beijing, "林建国", Employee, "19811103", "4084.00", "3600.00"),
		person(beijing, "林子涵", Resident, "20120601", "0.00", "0.00"),
		person(shanghai, "林志强", Employee, "19860417", "5320.00", "5000.00"),
		person(shanghai, "林雨桐", Resident, "20170920", "0.00", "0.00"),
	}
}

// WalletPeople returns the son and the mother of the demo scenario's wallet. They are not in session.json, and nobody
// else comes from their districts.
func WalletPeople() (Person, Person) {
	r := Regions()
	son := Person{
		IDNumber: IdentityNumber("110109", "19850214", 1), Name: "陈立新", Region: r[0].Code, Scheme: Employee,
		Status: StatusNormal, Balance: "18600.00", YearOpening: "18600.00",
	}
	return son, Person{
		IDNumber: IdentityNumber("310110", "19570903", 2), Name: "周玉兰", Region: r[1].Code, Scheme: Resident,
		Status: StatusNormal, Balance: "0.00", YearOpening: "0.00",
	}
}

// newEmployee makes an insured employee. k selects the few who are suspended, terminated or have an empty account.
func (m *peopleMaker) newEmployee(r Region, surname string, family, k int) Person {
	p := Person{
		IDNumber: m.newIdentityNumber(r.prefixes[family%len(r.prefixes)], m.drawBirthday(1964, 40)),
		Name:     surname + m.drawGivenName(),
		Region:   r.Code, Scheme: Employee, Status: statusOf(k), Family: family,
	}
	fen := 250_000 + m.random.IntN(650_000)       // 2,500 to 9,000 yuan; the mean of all China is about 4,084
	opening := fen - 100_000 + m.random.IntN(fen) // credits and uses since January
	if k%26 == 0 {
		fen = 0
	}
	p.Balance, p.YearOpening = Yuan(int64(fen)), Yuan(int64(opening))
	return p
}

func (m *peopleMaker) newResident(r Region, surname string, family, k int) Person {
	return Person{
		IDNumber: m.newIdentityNumber(r.prefixes[family%len(r.prefixes)], m.drawBirthday(1940, 80)),
		Name:     surname + m.drawGivenName(),
		Region:   r.Code, Scheme: Resident, Status: statusOf(k + 5), Balance: "0.00", YearOpening: "0.00", Family: family,
	}
}

func statusOf(k int) string {
	switch {
	case k%19 == 0:
		return StatusSuspended
	case k%37 == 0:
		return StatusTerminated
	default:
		return StatusNormal
	}
}

func (m *peopleMaker) drawGivenName() string { return givenNames[m.random.IntN(len(givenNames))] }

// drawBirthday draws a date of birth within some years after first, as eight digits.
func (m *peopleMaker) drawBirthday(first, years int) string {
	day := time.Date(first, 1, 1, 0, 0, 0, 0, time.UTC).AddDate(0, 0, m.random.IntN(years*365))
	return day.Format("20060102")
}

// newIdentityNumber makes an identity number (GB 11643-1999) that nobody else has.
func (m *peopleMaker) newIdentityNumber(prefix, birth string) string {
	for sequence := 1 + m.random.IntN(899); ; sequence++ {
		number := IdentityNumber(prefix, birth, sequence)
		if !m.used[number] {
			m.used[number] = true
			return number
		}
	}
}

// IdentityNumber puts one together from a district, a day of birth (YYYYMMDD) and the last three digits of sequence.
func IdentityNumber(district, birth string, sequence int) string {
	body := fmt.Sprintf("%s%s%03d", district, birth, sequence%1000)
	return body + checkDigit(body)
}

// checkDigit computes the last character of an identity number (GB 11643-1999): ISO 7064 MOD 11-2 over the first 17
// digits.
func checkDigit(body string) string {
	weights := [17]int{7, 9, 10, 5, 8, 4, 2, 1, 6, 3, 7, 9, 10, 5, 8, 4, 2}
	sum := 0
	for i, w := range weights {
		sum += w * int(body[i]-'0')
	}
	return string("10X98765432"[sum%11])
}

// LoadPairs returns the pairs of the load: as many payers as accounts, evenly spread over the regions, each with one
// beneficiary. Only the first payer has two, and is in the first two pairs, so that one account can be used by many
// payments at once. The same number gives the same pairs.
func LoadPairs(accounts int) []Pair {
	m := newPeopleMaker()
	m.random = rand.New(rand.NewPCG(seed, 2)) //nolint:gosec // synthetic people
	for _, p := range People() {
		m.used[p.IDNumber] = true
	}
	regions := Regions()
	pairs := make([]Pair, 0, accounts+1)
	for i := range accounts {
		family := loadFamily + i
		home, other, visit := i%3, (i+1+i/3%2)%3, (i+2-i/3%2)%3
		payer := m.loadPayer(regions[home], family)
		pairs = append(pairs, m.newPair(payer, regions[other], regions[visit]))
		if i == 0 {
			pairs = append(pairs, m.newPair(payer, regions[visit], regions[other]))
		}
	}
	return pairs
}

func (m *peopleMaker) loadPayer(r Region, family int) Person {
	const balance = "2000000.00" // enough for any load to stay below all limits
	return Person{
		IDNumber: m.newIdentityNumber(r.prefixes[0], m.drawBirthday(1964, 40)),
		Name:     surnames[family%len(surnames)] + m.drawGivenName(),
		Region:   r.Code, Scheme: Employee, Status: StatusNormal, Balance: balance, YearOpening: balance, Family: family,
	}
}

func (m *peopleMaker) newPair(payer Person, home, visit Region) Pair {
	return Pair{Payer: payer, Visit: visit.Code, Beneficiary: Person{
		IDNumber: m.newIdentityNumber(home.prefixes[1], m.drawBirthday(1940, 80)),
		Name:     string([]rune(payer.Name)[:1]) + m.drawGivenName(),
		Region:   home.Code, Scheme: Resident, Status: StatusNormal, Balance: "0.00", YearOpening: "0.00",
		Family: payer.Family,
	}}
}

// Yuan writes whole fen as yuan with two places.
func Yuan(fen int64) string {
	sign := ""
	if fen < 0 {
		sign, fen = "-", -fen
	}
	return sign + strconv.FormatInt(fen/100, 10) + fmt.Sprintf(".%02d", fen%100)
}
