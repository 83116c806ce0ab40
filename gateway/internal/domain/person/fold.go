package person

import (
	"slices"
	"strings"
	"unicode"
)

// This file brings names to one form, so that the same name typed in two ways is equal.

// Separator stands between the parts of a name such as 买买提·吐尔逊 (民委发〔2016〕33号).
const Separator = '·'

const (
	// separators are what keyboards, fonts and older systems write for it.
	separators = "·•・･‧∙⋅\u0387․﹒⸱᛫●˙ㆍꞏ"
	// stops are typed for it too, and mean it only between Chinese characters: J. Smith has a full stop.
	stops = ".．。｡"
	// privateBlank is the full-width blank of old GBK files.
	privateBlank = '\ue5e5'
	// privateFirst begins the 80 characters that GBK had before Unicode had them: old systems keep them as private ones,
	// in this order.
	privateFirst = '\ue815'
	privateCount = 80
	// private are the characters that these stand for; 䶮 is found in names most often.
	private = "⺁𠂇𠂉𠃌⺄㑳㑇⺈⺋龴㖞㘚㘎⺌⺗㥮㤘龵㧏㧟㩳㧐龶龷㭎㱮㳠⺧𡗗龸⺪䁖䅟⺮䌷⺳⺶⺷𢦏䎱䎬⺻䏝䓖䙡䙌龹" +
		"䜣䜩䝼䞍⻊䥇䥺䥽䦂䦃䦅䦆䦟䦛䦷䦶龺𤇾䲣䲟䲠䲡䱷䲢䴓䴔䴕䴖䴗䴘䴙䶮龻"
)

// FoldName gives a name the one form in which names are kept: the separator is U+00B7, there are no blanks
// around it, around the name, or between Chinese characters (张　三), and private characters of GBK are real ones.
func FoldName(s string) string {
	runes := []rune(strings.Join(strings.Fields(strings.Map(realCharacter, s)), " "))
	for i, r := range runes {
		if strings.ContainsRune(stops, r) && isHan(nearestCharacter(runes, i, -1)) && isHan(nearestCharacter(runes, i, 1)) {
			runes[i] = Separator
		}
	}
	out := runes[:0]
	for i, r := range runes {
		if r != ' ' || !belongTogether(runes[i-1], runes[i+1]) {
			out = append(out, r)
		}
	}
	return string(slices.CompactFunc(out, func(a, b rune) bool { return a == Separator && b == Separator }))
}

// nearestCharacter is the first character from a place on that is no blank; 0 at the end.
func nearestCharacter(runes []rune, i, step int) rune {
	for i += step; i >= 0 && i < len(runes); i += step {
		if runes[i] != ' ' {
			return runes[i]
		}
	}
	return 0
}

func realCharacter(r rune) rune {
	switch {
	case r == privateBlank:
		return ' '
	case r >= privateFirst && r < privateFirst+privateCount:
		return []rune(private)[r-privateFirst]
	case strings.ContainsRune(separators, r):
		return Separator
	}
	return r
}

// belongTogether tells whether a blank between two characters is left out.
func belongTogether(a, b rune) bool {
	return a == Separator || b == Separator || isHan(a) && isHan(b)
}

func isHan(r rune) bool { return unicode.Is(unicode.Han, r) }
