package center_test

import "gongji/gateway/internal/simtest/countrytest"

const (
	beijing = countrytest.Beijing
	fujian  = countrytest.Fujian
	fuzhou  = countrytest.Fuzhou
	xiamen  = countrytest.Xiamen
	chengdu = countrytest.Chengdu
)

var five = countrytest.Five
