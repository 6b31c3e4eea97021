# shellcheck shell=bash
# What Prometheus scrapes.

plant 'monitoring: the metrics need no login' \
  --test ./admin TestAScrapeWithoutALoginGets401 \
  --edit admin/access.go 's/who == monitors && s.env.PublicMetrics/who == monitors/'

plant 'monitoring: a selector is judged by the result' \
  --test ./httpapi TestScrapeJudgesEachSelector \
  --edit httpapi/search_warnings.go 's/matched = s.options.Progress.Matched(i)/matched = len(series) > 0 \&\& i >= 0/'

plant 'monitoring: the parameter overrides the tenant header' \
  --test ./httpapi TestScrapeNamesItsTenant \
  --edit httpapi/internal/scrape/scrape.go 's/inHeader != "" && tenant != inHeader/false/'
