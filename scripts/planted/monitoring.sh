# shellcheck shell=bash
# What Prometheus scrapes.

plant 'monitoring: the metrics need no login' \
  --test ./internal/frontend/admin TestAScrapeWithoutALoginGets401 \
  --edit internal/frontend/admin/access.go 's/who == monitors && s.env.PublicMetrics/who == monitors/'

plant 'monitoring: a selector is judged by the result' \
  --test ./internal/frontend/httpapi TestScrapeJudgesEachSelector \
  --edit internal/frontend/httpapi/search_warnings.go 's/matched = s.options.Progress.Matched(i)/matched = len(series) > 0 \&\& i >= 0/'

plant 'monitoring: the parameter overrides the tenant header' \
  --test ./internal/frontend/httpapi TestScrapeNamesItsTenant \
  --edit internal/frontend/httpapi/scrape/scrape.go 's/inHeader != "" && tenant != inHeader/false/'
