package spreadsheet

// This file masks identities in the titles and values that are shown.

import (
	"hash/fnv"
	"regexp"
	"strings"

	"gongji/gateway/internal/domain/person"
)

var (
	// likelyName finds people whom the file does not list. A surname that also begins ordinary words counts only in a
	// text that is as short as a name.
	likelyName = regexp.MustCompile(`[王李张刘陈杨赵吴徐朱胡郭郑梁宋韩冯邓曹彭肖袁潘蒋蔡杜魏吕沈姚卢姜崔谭廖贾韦邹孟邱尹薛闫郝龚邵]\p{Han}{1,2}|` +
		`^[黄周孙马何林高罗谢唐许曾田董于叶程苏丁任钟陆汪范石夏傅熊秦江侯雷龙史陶黎贺顾毛钱戴莫孔汤]\p{Han}{1,2}$|\p{Han}+([·•]\p{Han}+)+`)
	// personalHeading is above names, addresses or the numbers of documents.
	personalHeading = regexp.MustCompile(
		`([人员者名长师主属偶]|经办|[审复]核|xm|by)[0-9]*$|姓名|对方|址|证件?号|护照|name|addr|mail|user|operator|opter`)
	// secretHeading is above health data or a transcribed name, of which not even a character or a digest is kept.
	secretHeading = regexp.MustCompile(`(?i)诊断|病[种名情]|疾病|药品|手术|拼音|diag|dise|icd|pinyin`)
	// signer is a label and the name after it.
	signer = regexp.MustCompile(`((?:[人员长名]|制表|[审复]核|经办|会计|出纳|签字[)）]?|\bby)[:：\s]+)(\p{Han}{2,4}|[A-Za-z][A-Za-z .]+)`)
	// documentNumber also finds passports and email addresses.
	documentNumber = regexp.MustCompile(personalNumber.String() + `|[A-Z]{1,2}\p{Nd}{6,}[Xx]?|\S+@\S+`)
	dateRange      = regexp.MustCompile(`^(20[0-9]{2}-?[01][0-9]-?[0-3][0-9]([ -]|$))+[0-9]{0,2}$`)
	hanRun         = regexp.MustCompile(`[\p{Han}·•]+`)
)

func hashName(name string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name)) // a hash never fails
	return h.Sum64()
}

// notePeople remembers the names in a row, because a title or another row may mention them. A file has at most RowsMax
// rows with two such fields.
func (l *layout) notePeople(raw rawRow) {
	for _, at := range l.names {
		if name, _ := cleanText(raw.cell(at).text); l.columns[at].use != nil {
			l.people[hashName(name)] = struct{}{}
		}
	}
}

// mask returns at most so many printable characters of a text, without long numbers and with masked names.
func (l *layout) mask(text string, most int) string {
	const nameMax = 40 // characters
	runes := []rune(shorten(text, most+nameMax))
	for start := range runes {
		for end := min(len(runes), start+nameMax); end > start+1; end-- {
			if _, isListed := l.people[hashName(string(runes[start:end]))]; isListed {
				copy(runes[start:], []rune(person.MaskName(string(runes[start:end]))))
			}
		}
	}
	text = documentNumber.ReplaceAllStringFunc(string(runes), func(number string) string {
		if dateRange.MatchString(number) {
			return number
		}
		return "…"
	})
	text = signer.ReplaceAllStringFunc(text, func(signed string) string {
		m := signer.FindStringSubmatch(signed)
		return m[1] + person.MaskName(m[2])
	})
	return shorten(hanRun.ReplaceAllStringFunc(text, func(run string) string {
		return likelyName.ReplaceAllStringFunc(run, person.MaskName)
	}), most)
}

func (l *layout) maskValue(c *column, text string) string {
	if secretHeading.MatchString(c.heading) {
		return "…"
	}
	text = l.mask(text, printedMax)
	heading, _ := splitBrackets(fold(c.heading))
	if personalHeading.MatchString(heading) && !strings.HasPrefix(heading, "是否") {
		return person.MaskName(text)
	}
	return text
}
