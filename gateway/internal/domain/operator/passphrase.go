package operator

// This file recognizes the passphrases that anybody would try first.

import (
	"strings"

	"gongji/internal/bilingual"
)

// ErrTrivialPassphrase is returned only by an enrollment. A login accepts any passphrase that was once enrolled.
var ErrTrivialPassphrase = bilingual.Errorf(
	"operator: the passphrase is too easy to guess: use several unrelated words, not repetitions, sequences or your name",
	"口令过于简单，请使用几个互不相关的词，不要使用重复、连续的字符或本人的名称")

// surprisesMin is the number of different characters that a passphrase needs outside of sequences and obvious words.
const surprisesMin = 5

// sequences has the alphabet, the digits, and the rows and columns of a keyboard.
const sequences = "abcdefghijklmnopqrstuvwxyz\n01234567890\nqwertyuiop\nasdfghjkl\nzxcvbnm\n!@#$%^&*()\n" +
	"1qaz2wsx3edc4rfv5tgb\n1q2w3e4r5t6y7u8i9o0p"

// IsTrivial reports whether a passphrase has little besides repetitions, sequences and obvious words such as name.
func IsTrivial(passphrase, name string) bool {
	text := strings.ToLower(passphrase)
	for _, word := range []string{"password", "p@ssw0rd", "passphrase", "admin", "gongji", name} {
		text = strings.ReplaceAll(text, word, "")
	}
	surprises, previous := map[rune]bool{}, '\x00'
	for _, r := range text {
		if !strings.Contains(sequences, string([]rune{previous, r})) &&
			!strings.Contains(sequences, string([]rune{r, previous})) {
			surprises[r] = true
		}
		previous = r
	}
	return len(surprises) < surprisesMin
}
