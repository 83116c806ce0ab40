package policy

// This file has the parsers of request fields, which return refusals.

import (
	"errors"
	"strings"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
)

// RefusePerson makes the refusal for an error of person.Parse; field points to the person ("/payer"). Its code is
// invalid_id_number, invalid_region, invalid_request, or not_supported for a kind of document.
func RefusePerson(err error, field string) error {
	if wrong, ok := errors.AsType[*person.FieldError](err); ok {
		field += "/" + wrong.Field
	}
	switch {
	case errors.Is(err, person.ErrIDType):
		served := strings.Join(person.IDTypes(), ", ")
		return code.RefuseWith(code.NotSupported, field,
			"This document type is not supported. The supported types are "+served+". A birth certificate requires "+
				"the code that this region's rules name for it.",
			"暂不支持该证件类型，可用："+served+"。出生医学证明须使用本统筹区规则指定的代码。")
	case errors.Is(err, person.ErrNumber):
		return code.Refuse(code.InvalidIDNumber, field)
	case errors.Is(err, person.ErrRegion):
		return code.Refuse(code.InvalidRegion, field)
	default:
		return code.Refuse(code.InvalidRequest, field)
	}
}

// ParseAmount reads money of a request, 0.00 included; else the refusal is invalid_amount.
func ParseAmount(s, field string) (money.Amount, error) {
	a, err := money.Parse(s)
	if err != nil {
		return 0, code.Refuse(code.InvalidAmount, field)
	}
	return a, nil
}

// ParsePositive reads an amount or a limit of a request, which may not be 0.00.
func ParsePositive(s, field string) (money.Amount, error) {
	a, err := ParseAmount(s, field)
	if err == nil && a == 0 {
		err = code.Refuse(code.InvalidAmount, field)
	}
	return a, err
}

// ParseDay reads a date of a request; else the refusal is invalid_request.
func ParseDay(s, field string) (date.Date, error) {
	d, err := date.Parse(s)
	if err != nil {
		return 0, code.RefuseWith(code.InvalidRequest, field,
			"Use a valid date in the format YYYY-MM-DD, for example 2026-11-20.",
			"日期须真实存在，格式为 YYYY-MM-DD，如 2026-11-20。")
	}
	return d, nil
}
