// Package province names the province-level divisions to which regions belong.
package province

// names are the Chinese and English names by the codes of GB/T 2260. Medical insurance adds the code 66.
var names = map[string][2]string{
	"11": {"北京", "Beijing"},
	"12": {"天津", "Tianjin"},
	"13": {"河北", "Hebei"},
	"14": {"山西", "Shanxi"},
	"15": {"内蒙古", "Inner Mongolia"},
	"21": {"辽宁", "Liaoning"},
	"22": {"吉林", "Jilin"},
	"23": {"黑龙江", "Heilongjiang"},
	"31": {"上海", "Shanghai"},
	"32": {"江苏", "Jiangsu"},
	"33": {"浙江", "Zhejiang"},
	"34": {"安徽", "Anhui"},
	"35": {"福建", "Fujian"},
	"36": {"江西", "Jiangxi"},
	"37": {"山东", "Shandong"},
	"41": {"河南", "Henan"},
	"42": {"湖北", "Hubei"},
	"43": {"湖南", "Hunan"},
	"44": {"广东", "Guangdong"},
	"45": {"广西", "Guangxi"},
	"46": {"海南", "Hainan"},
	"50": {"重庆", "Chongqing"},
	"51": {"四川", "Sichuan"},
	"52": {"贵州", "Guizhou"},
	"53": {"云南", "Yunnan"},
	"54": {"西藏", "Xizang"},
	"61": {"陕西", "Shaanxi"},
	"62": {"甘肃", "Gansu"},
	"63": {"青海", "Qinghai"},
	"64": {"宁夏", "Ningxia"},
	"65": {"新疆", "Xinjiang"},
	"66": {"新疆生产建设兵团", "Xinjiang Corps"},
}

// Of returns the code of a region's province, which is the first two digits of the region's code.
func Of(region string) string { return region[:min(len(region), 2)] }

// Name returns the Chinese and the English name for the code of a province or of one of its regions. An unknown
// province is named by its code.
func Name(code string) (string, string) {
	if name, ok := names[Of(code)]; ok {
		return name[0], name[1]
	}
	return "省份 " + Of(code), "Province " + Of(code)
}
