//go:build integration && linux

package runbook_test

// This file follows docs/guides/hospital.md.

func (s *story) followHospital() {
	s.backUpDatabase()
	s.open("hospital")
	s.center = s.newComputer("sh-center")
	officer := s.sh.staff["chen"]
	s.do(step{on: s.center, words: "platforms request"})
	officer.receive(s.center, "center/center.request")
	s.doByTwo(step{on: officer, words: "platforms register"}, s.sh.staff["lin"])
	s.do(step{on: officer, words: "platforms certificate"})
	for _, name := range []string{"center.crt", "ca.crt"} {
		s.center.write("center/"+name, readFile(s.t, officer.path(name)))
	}
	s.do(step{on: s.center, words: "platforms check"})

	s.do(step{on: s.center, words: "> bill.json"})
	for range 2 {
		s.do(step{on: s.center, words: "settle bill.json", until: `(?s)"paid".*"200.00".*"60.00"`})
	}
	s.bj.paid += 200_00
	s.do(step{on: s.center, words: "settle wrong.json", until: `"paid"`})
	s.do(step{on: s.center, words: "reverse wrong.json", until: `"reversed"`})
	s.do(step{on: s.center, words: "> books.csv"})
	s.do(step{on: s.center, words: "> overpaid.csv", fails: true})
}

// backUpDatabase takes the backup to which Beijing's database returns in the fifth guide.
func (s *story) backUpDatabase() {
	folder := s.database[s.bj].folder + "/backup"
	s.run("", "pg_basebackup -D "+folder+" --checkpoint=fast --no-sync -d '"+s.bj.core.Postgres+"'")
}
