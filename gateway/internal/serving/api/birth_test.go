package api_test

func (*fakeService) BirthCertificateType() string { return "14" }
