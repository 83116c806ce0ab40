package bilingual_test

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"gongji/internal/bilingual"
)

// halvesError has the form of a released error type, which cannot return a Text.
type halvesError struct{}

func (halvesError) Error() string { return "no topic / 没有主题 (code 3)" }

func (halvesError) Describe() (string, string) { return "no topic", "没有主题" }

// trimmedError quotes only a part of its cause.
type trimmedError struct{ cause error }

func (e trimmedError) Error() string { return strings.TrimPrefix(e.cause.Error(), "file: ") }

func (e trimmedError) Unwrap() error { return e.cause }

func TestErrorHasBothLanguagesAndDescribeHasEach(t *testing.T) {
	t.Parallel()
	gone := bilingual.Errorf("it is gone", "已不存在")
	check := func(err error, both, en, zh string) {
		t.Helper()
		if got := bilingual.Describe(err); err.Error() != both || got.EN != en || got.ZH != zh {
			t.Errorf("got %q and %q, want %q, %q and %q", err, got, both, en, zh)
		}
	}
	check(gone, "it is gone / 已不存在", "it is gone", "已不存在")
	check(errors.New("a / 甲"), "a / 甲", "a / 甲", "a / 甲")
	check(bilingual.Errorf("%d%% of %s", "%[2]s的 %[1]d%%", 5, bilingual.Text{EN: "it", ZH: "它"}),
		"5% of it / 它的 5%", "5% of it", "它的 5%")
	check(bilingual.Errorf("code %d", "代码 %d", syscall.Errno(2)), "code 2 / 代码 2", "code 2", "代码 2")
	check(bilingual.Errorf("%s is lost", "已丢失: %[2]w", "a / 甲", gone),
		"a / 甲 is lost / 已丢失: it is gone / 已不存在", "a / 甲 is lost: it is gone", "a / 甲: 已丢失: 已不存在")
	check(bilingual.Errorf("%w here", "已存在%.0w", fs.ErrExist),
		"file already exists here / 已存在", "file already exists here", "已存在")
	check(bilingual.Errorf("see docs/api.md", "见 docs/api.md"),
		"see docs/api.md / 见 docs/api.md", "see docs/api.md", "见 docs/api.zh-CN.md")
	check(bilingual.ChineseFirst.Errorf("late", "超时"), "超时 / late", "late", "超时")
	check(bilingual.Parenthesized.Errorf("late", "超时"), "late (超时)", "late", "超时")
	check(fmt.Errorf("x: %w: y", gone), "x: it is gone / 已不存在: y", "x: it is gone: y", "x: 已不存在: y")
	check(errors.Join(bilingual.Errorf("%w: a", "甲", gone), bilingual.Errorf("%w: b", "乙", gone)),
		"it is gone / 已不存在: a / 甲\nit is gone / 已不存在: b / 乙", "it is gone: a\nit is gone: b", "已不存在: 甲\n已不存在: 乙")
	check(trimmedError{fmt.Errorf("file: %w", gone)}, "it is gone / 已不存在", "it is gone", "已不存在")
	check(halvesError{}, "no topic / 没有主题 (code 3)", "no topic (code 3)", "没有主题 (code 3)")
	check(bilingual.Edit(gone, func(s string) string { return "1: " + s }),
		"1: it is gone / 已不存在", "1: it is gone", "1: 已不存在")
	check(bilingual.JoinedError("it is gone / 已不存在"), "it is gone / 已不存在", "it is gone", "已不存在")
}

func TestErrorfWrapsOnlyWhatEitherFormatWraps(t *testing.T) {
	t.Parallel()
	path := &fs.PathError{Op: "open", Path: "x", Err: fs.ErrNotExist}
	err := bilingual.Errorf("%w: failed (%v)", "失败: %[3]w", fs.ErrInvalid, fs.ErrClosed, path)
	found, _ := errors.AsType[*fs.PathError](err)
	if !errors.Is(err, fs.ErrInvalid) || errors.Is(err, fs.ErrClosed) || found != path {
		t.Errorf("%v wraps the wrong errors", err)
	}
	if errors.Is(bilingual.Errorf("a", "甲"), bilingual.Errorf("a", "甲")) {
		t.Error("two errors with the same text are equal")
	}
}

func TestSplitKeepsCausesAndValues(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bilingual.Text{
		"read / write": {EN: "read / write", ZH: "read / write"},
		"a / 甲":        {EN: "a / 甲", ZH: "a / 甲"},
		"/b: permission denied: check the path / 请检查路径": {
			EN: "/b: permission denied: check the path", ZH: "/b: permission denied: 请检查路径",
		},
		"S3 settings / S3 设置: /f: it is empty: fill it / 文件为空：请填写: EOF": {
			EN: "S3 settings: /f: it is empty: fill it: EOF", ZH: "S3 设置: /f: 文件为空：请填写: EOF",
		},
		"/a/b.pem has no key: run `gateway keys` / 没有密钥，请执行该命令": {
			EN: "/a/b.pem has no key: run `gateway keys`", ZH: "/a/b.pem `gateway keys`: 没有密钥，请执行该命令",
		},
		"it ends (days left: 3): renew it / 剩余 3 天：请续期; it is full / 已满\nother words": {
			EN: "it ends (days left: 3): renew it; it is full\nother words", ZH: "剩余 3 天：请续期; 已满\nother words",
		},
		"ledger: it is wrong (签名有误)": {EN: "ledger: it is wrong", ZH: "ledger: 签名有误"},
	} {
		if got := bilingual.Split(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
