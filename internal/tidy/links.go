package tidy

// This file checks that links between pages have a target, and that every page can be reached.

import (
	"path"
	"regexp"
	"strings"
	"unicode"
)

var (
	pageLink    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	linkInTitle = regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`)
)

// checkLinks: every link from a page to a file or heading of this repository has a target.
func checkLinks(t *Tree) []Finding {
	var found []Finding
	for _, f := range t.Files {
		if path.Ext(f.Path) != ".md" || inTestdata(f.Path) {
			continue
		}
		for i, line := range strings.Split(string(f.Data), "\n") {
			for _, m := range pageLink.FindAllStringSubmatch(line, -1) {
				if !strings.Contains(m[1], ":") && !t.linkExists(f, m[1]) {
					found = append(found, Finding{f.Path, i + 1, "links to " + m[1] + ", which does not exist or has moved"})
				}
			}
		}
	}
	return found
}

// checkReachable: a reader who starts at README.md can reach every page in docs by following links.
func checkReachable(t *Tree) []Finding {
	reached := map[string]bool{"README.md": true}
	for queue := []string{"README.md"}; len(queue) > 0; queue = queue[1:] {
		page := t.Find(queue[0])
		if page == nil || path.Ext(page.Path) != ".md" {
			continue
		}
		for _, m := range pageLink.FindAllStringSubmatch(string(page.Data), -1) {
			name, _, _ := strings.Cut(m[1], "#")
			if target := path.Join(page.Dir(), name); !reached[target] {
				reached[target] = true
				queue = append(queue, target)
			}
		}
	}
	var found []Finding
	for _, f := range t.Files {
		if f.IsIn("docs") && path.Ext(f.Path) == ".md" && !reached[f.Path] {
			found = append(found, Finding{f.Path, 0, "cannot be reached from README.md: link it in docs/README.md"})
		}
	}
	return found
}

// linkExists reports whether a link of a page finds its file or folder, and its heading there.
func (t *Tree) linkExists(from *File, link string) bool {
	name, heading, _ := strings.Cut(link, "#")
	target := from
	if name != "" {
		place := path.Join(from.Dir(), name)
		if target = t.Find(place); target == nil {
			return t.hasFolder(place)
		}
	}
	if heading == "" || path.Ext(target.Path) != ".md" {
		return true
	}
	code := false
	for line := range strings.SplitSeq(string(target.Data), "\n") {
		if strings.HasPrefix(line, "```") {
			code = !code
		}
		if !code && strings.HasPrefix(line, "#") && HeadingAnchor(line) == heading {
			return true
		}
	}
	return false
}

func (t *Tree) hasFolder(name string) bool {
	for _, f := range t.Files {
		if f.IsIn(name) {
			return true
		}
	}
	return false
}

// HeadingAnchor is the anchor that GitHub makes of a heading: lower case letters, digits, and hyphens for spaces.
func HeadingAnchor(heading string) string {
	text := linkInTitle.ReplaceAllString(strings.TrimLeft(heading, "#"), "$1")
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '_':
			return unicode.ToLower(r)
		}
		return -1
	}, strings.TrimSpace(text))
}
