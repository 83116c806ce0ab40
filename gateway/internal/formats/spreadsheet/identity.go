package spreadsheet

// This file reads persons: identity numbers, kinds of documents, names.

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/unicode/norm"

	"gongji/gateway/internal/domain/person"
)

// oldNumber is the number of a first-generation identity card: region, YYMMDD, and three digits.
var oldNumber = regexp.MustCompile(`^[1-8][0-9]{7}(0[1-9]|1[0-2])[0-3][0-9]{4}$`)

// IDNumber reads the number of a document; idType is its kind, "" the resident identity card. Blanks and
// hyphens between the digits do not count, nor does the width of the characters. Errors: a *RowError; a number whose
// last digits a spreadsheet has lost is named as such.
func (c Cell) IDNumber(idType string) (person.Number, error) {
	if c.Empty() {
		return person.Number{}, c.refuse("the identity number is missing", "缺少证件号码")
	}
	text := c.documentNumber()
	idType = cmp.Or(idType, person.IDTypeResident)
	n, err := person.ParseDocument(idType, text)
	switch {
	case err == nil:
		return n, nil
	case c.isNumber(), endsInRoundedZeros(text):
		return n, c.lostDigits()
	case idType == person.IDTypeResident && oldNumber.MatchString(text):
		return n, c.refuse("this is an old 15-digit identity number", "这是旧的15位身份证号码").
			advise("use the 18-character number on the person's current card", "请改用现行身份证上的18位号码")
	}
	if idType != person.IDTypeResident {
		return n, c.refuse("the number does not have the format of this document type", "号码与该证件类型的格式不符").
			advise("check the number and the document type", "请核对证件号码和证件类型")
	}
	return n, c.refuse("this is not a valid identity number: its length, date of birth or last character is wrong",
		"证件号码不正确：长度、出生日期或末位校验码有误").
		advise("for other documents, such as permits and passports, add a column with the document type",
			"通行证、护照等其他证件须另设“证件类型”列")
}

func (c Cell) documentNumber() string { return NormalizeNumber(c.Text) }

// NormalizeNumber removes blanks and hyphens from the number of a document, and makes its characters half-width
// capitals.
func NormalizeNumber(text string) string {
	return strings.Map(func(r rune) rune {
		if isBlank(r) || r == '-' {
			return -1
		}
		return unicode.ToUpper(r)
	}, norm.NFKC.String(text))
}

// byNumber stands for the kinds of documents whose name does not say where the holder lives.
const byNumber = "04/05"

// IDTypeColumn is the optional column id_type, with the words of the national dictionary (psn_cert_type) and others.
func IDTypeColumn() Column {
	return Column{
		Name: "id_type", Optional: true, Headings: []string{"证件类型", "证件类别", "psn_cert_type", "document"},
		Also: []string{"人员证件类型", "身份证件类型", "证件种类"},
		Codes: []Code{
			{Value: person.IDTypeResident, Words: []string{
				"居民身份证", "身份证", "户口簿", "身份证户口簿", "居民身份证户口簿", "居民户口簿", "identity card", "resident identity card",
			}},
			{Value: person.IDTypeHongKong, Words: []string{
				"香港居民来往内地通行证", "香港居民居住证", "港澳居民来往内地通行证香港", "香港通行证", "香港", "Hong Kong permit",
				"香港特区护照/港澳居民来往内地通行证",
			}},
			{Value: person.IDTypeMacao, Words: []string{
				"澳门居民来往内地通行证", "澳门居民居住证", "港澳居民来往内地通行证澳门", "澳门通行证", "澳门", "Macao permit",
				"澳门特区护照/港澳居民来往内地通行证",
			}},
			{Value: byNumber, Words: []string{"港澳居民来往内地通行证", "港澳居民居住证", "港澳台居民居住证", "回乡证"}},
			{Value: person.IDTypeTaiwan, Words: []string{
				"台湾居民来往大陆通行证", "台湾居民居住证", "台胞证", "台湾通行证", "台湾", "Taiwan permit", "台湾居民来往内地通行证",
			}},
			{Value: person.IDTypeForeigner, Words: []string{
				"外国人永久居留身份证", "外国人永久居留证", "永久居留身份证", "永久居留证", "permanent residence",
			}},
			{Value: person.IDTypePassport, Words: []string{"外国人护照", "外国护照", "护照", "passport"}},
			{Value: person.IDTypeBirth, Words: []string{"出生医学证明", "出生证明", "出生证", "birth certificate"}},
		},
	}
}

// Document reads the columns id_type and id_number. An empty kind is a resident identity card. Errors: a *RowError.
func (r Row) Document() (string, person.Number, error) { return r.DocumentIn("id_type", "id_number") }

// DocumentIn is Document for two columns with other names.
func (r Row) DocumentIn(typeColumn, numberColumn string) (string, person.Number, error) {
	kind, number, idType := r.Cell(typeColumn), r.Cell(numberColumn), person.IDTypeResident
	var err error
	if written := strings.TrimSpace(kind.Text); person.IsBirthCode(written) { // the region checks that it is its own
		if n, wrong := number.IDNumber(written); wrong == nil {
			return written, n, nil
		}
	}
	if !kind.Empty() {
		if idType, err = r.Code(typeColumn); err != nil {
			return "", person.Number{}, err
		}
	}
	if idType != byNumber {
		n, wrong := number.IDNumber(idType)
		return idType, n, wrong
	}
	candidates := []string{person.IDTypeHongKong, person.IDTypeMacao}
	if strings.Contains(kind.Text, "台") && strings.HasPrefix(number.Text, "83") {
		candidates = append(candidates, person.IDTypeTaiwan)
	}
	for _, candidate := range candidates {
		if n, wrong := number.IDNumber(candidate); wrong == nil {
			return candidate, n, nil
		}
	}
	return "", person.Number{}, number.refuse(
		"the number does not show whether the document is from Hong Kong (H or 81) or Macao (M or 82)",
		"无法根据号码区分香港（H或81开头）和澳门（M或82开头）").
		advise("check the number, and write 04 or 05 as the document type", "请核对号码，并将证件类型填为04或05")
}

// PersonName reads the name of a person, and rejects one that is damaged, masked or annotated. Errors: a *RowError.
func (c Cell) PersonName() (person.Name, error) {
	n, err := c.StoredName()
	switch name := n.Clear(); {
	case err != nil:
		return n, err
	case len(name) <= len("none") && slices.Contains(placeholders, strings.ToLower(name)):
		return person.Name{}, c.refuse("the name is missing", "缺少姓名")
	case strings.ContainsAny(name, openBrackets+closeBrackets+"（）［］｛｝"), containsAny(name, voidWords):
		return person.Name{}, c.refuse("the name contains brackets or a note", "姓名中带有括号或附注").
			advise("write only the name, or delete the row if it should not be processed", "请只填写姓名；如本行不应处理，请删除")
	case strings.ContainsFunc(name, unicode.IsDigit), maskedName.MatchString(fold(name)):
		return person.Name{}, c.refuse("the name has a digit, or a mask such as X or 某", "姓名中含有数字，或X、某等遮盖字符").
			advise("write the name as it is on the document", "请按证件填写姓名")
	case isDamagedName(name):
		return person.Name{}, c.refuse("characters of the name are lost, garbled or masked", "姓名中有字符丢失、乱码或被遮盖").
			advise("copy the name from the source again, and save as .xlsx or CSV UTF-8", "请从原始数据重新取得姓名，并另存为.xlsx或“CSV UTF-8”")
	}
	return n, nil
}

// maskedName has 某, or a single Latin letter or a run of X next to a Chinese character.
var maskedName = regexp.MustCompile(`某|\p{Han}([a-z]|x+)($|\p{Han})|^([a-z]|x+)\p{Han}`)

// latinGarble is what GBK looks like when it is read as Windows-1252.
var latinGarble = regexp.MustCompile(`[\x{a1}-\x{ff}]{4}`)

// gbkAsUTF8 is what GBK looks like when it happens to be valid UTF-8, and passes textfile.Check.
var gbkAsUTF8 = regexp.MustCompile(`^[\x{80}-\x{ff}]+$`)

func isDamagedName(name string) bool {
	if strings.ContainsAny(name, "?？*＊#&%\\¿") || strings.ContainsFunc(name, isStraySymbol) ||
		!strings.ContainsFunc(name, unicode.IsLetter) || containsAny(name, []string{"锟斤", "斤拷", "烫烫", "屯屯屯"}) {
		return true
	}
	if gbkAsUTF8.MatchString(name) {
		return true
	}
	if western, err := charmap.Windows1252.NewEncoder().String(name); err == nil {
		return western != name && utf8.ValidString(western) || latinGarble.MatchString(name)
	}
	return isUTF8AsGBK(name)
}

// isStraySymbol reports symbols such as □ and 〓, which replace a character that a font or an encoding lacks.
func isStraySymbol(r rune) bool {
	return unicode.IsSymbol(r) && !isHan(r) && r != '`' && r != '´'
}

func isHan(r rune) bool { return unicode.Is(unicode.Han, r) }

// isUTF8AsGBK reports whether the name's bytes in GBK are Chinese characters in UTF-8. That is also true of about one
// real name in a million, so either the name must have a rare character or the other reading only common ones.
func isUTF8AsGBK(name string) bool {
	const gb2312First, commonLast = 0xa1, 0xd7 // the lowest byte of GB 2312, and its last row of common characters
	encoded, err := simplifiedchinese.GBK.NewEncoder().String(name)
	if err != nil || len(encoded) < 6 {
		return false
	}
	other := strings.ReplaceAll(encoded, "·", "")
	other = other[:len(other)/3*3] // a last odd byte is often dropped
	if strings.ContainsFunc(other, func(r rune) bool { return !isHan(r) }) {
		return false
	}
	if slices.Min([]byte(encoded)) < gb2312First {
		return true
	}
	again, err := simplifiedchinese.GBK.NewEncoder().Bytes([]byte(other))
	for i := 0; i+1 < len(again); i += 2 {
		if again[i] < gb2312First || again[i] > commonLast || again[i+1] < gb2312First {
			return false
		}
	}
	return err == nil
}

// StoredName reads a name that may have been stored with damage, so that a rename can correct it. Errors: a *RowError.
func (c Cell) StoredName() (person.Name, error) {
	if c.Empty() {
		return person.Name{}, c.refuse("the name is missing", "缺少姓名")
	}
	n, err := person.ParseName(c.Text)
	if err != nil {
		return n, c.refuse("the name is not valid: it has more than 50 characters, or unprintable characters",
			"姓名超过50个字符，或含有无法显示的字符")
	}
	return n, nil
}
