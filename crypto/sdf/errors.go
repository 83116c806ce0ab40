package sdf

// This file has the errors. Their kinds decide what happens next, and their texts are for people.

import (
	"errors"
	"fmt"
)

var (
	// ErrSetup means that a person must correct something, so a restart does not help.
	ErrSetup = errors.New("sdf: the setup is wrong")
	// errFault means that a call has failed or returned a wrong result. A new connection may help.
	errFault = errors.New("sdf: a call has failed")
	errHung  = errors.New("sdf: a call has not returned")
)

type textError struct {
	kinds            []error
	english, chinese string
}

func (e *textError) Error() string   { return e.english + " / " + e.chinese }
func (e *textError) Unwrap() []error { return e.kinds }

func newError(kind error, english, chinese string, args ...any) error {
	return &textError{[]error{kind}, fmt.Sprintf(english, args...), fmt.Sprintf(chinese, args...)}
}

func refuseSetup(english, chinese string, args ...any) error {
	return newError(ErrSetup, english, chinese, args...)
}

// explain puts a context before both texts of cause, and adds a kind.
func explain(kind, cause error, english, chinese string, args ...any) error {
	inner, ok := errors.AsType[*textError](cause)
	if !ok {
		inner = &textError{english: cause.Error(), chinese: cause.Error()}
	}
	return &textError{
		[]error{kind, cause},
		fmt.Sprintf(english, args...) + ": " + inner.english, fmt.Sprintf(chinese, args...) + "：" + inner.chinese,
	}
}

// checkCode only reports a code, because its meaning differs between libraries.
func checkCode(function string, code uint32) error {
	if code == 0 {
		return nil
	}
	return newError(errFault, "SDF_%s returned the code %#x (see the vendor's manual)",
		"SDF_%s 返回错误码 %#x（请查阅厂商手册）", function, code)
}

func wrongResult(function string) error {
	return newError(errFault, "SDF_%s returned a wrong result", "SDF_%s 返回的结果不正确", function)
}
