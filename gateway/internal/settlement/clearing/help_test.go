package clearing_test

import "gongji/gateway/internal/simtest/countrytest"

const (
	beijing = countrytest.Beijing
	fuzhou  = countrytest.Fuzhou
	xiamen  = countrytest.Xiamen
	chengdu = countrytest.Chengdu
)

var five = countrytest.Five
