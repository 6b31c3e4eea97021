package eventgen

// service is a program that logs. Each stream is one instance of a service.
type service struct {
	name string
	// templates has each template as often as its weight says.
	templates []*template
}

type message struct {
	weight     int
	kind, text string
}

// newService wraps each message in the fields that the service's logger adds.
func newService(name, prefix string, messages ...message) service {
	s := service{name: name}
	for _, m := range messages {
		t := parse(m.kind, "{"+prefix+m.text+"}")
		for range m.weight {
			s.templates = append(s.templates, t)
		}
	}
	return s
}

var services = []service{
	newService("edge/gateway", `"proto":"HTTP/1.1","method":`,
		message{8, "access", `"GET","path":"/api/v2/<one products|search|cart|orders|account/profile|recommendations>","status":<one 200|200|304|404>,"bytes":<skew 180 90000>,"duration_ms":<skew 2 900>.<int 10 99>,"client":"10.4.<skew 0 60>.<int 2 254>","span":"<hex 16>","agent":"<one shop-android/7.12.0 (okhttp/4.12.0)|shop-ios/7.11.3 (CFNetwork/1494)|Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0>"`},
		message{2, "access", `"POST","path":"/api/v2/<one cart/items|orders|sessions>","status":<one 201|200|409|422>,"duration_ms":<skew 9 400>,"request_id":"<uuid>","agent":"shop-android/7.12.0 (okhttp/4.12.0)"`},
		message{5, "access", `"GET","path":"/healthz","status":200,"bytes":2,"duration_ms":0.<int 100 999>,"client":"10.4.0.1:<int 32768 60999>","agent":"kube-probe/1.31"`},
		message{1, "error", `"GET","path":"/api/v2/search","status":<one 504|502|503>,"error":"upstream timed out while reading the response header","upstream":"10.8.1.<skew 10 30>:8080"`},
	),
	newService("shop/orders", `"pid":<host 1000 1200>,"logger":"com.example.orders.`,
		message{3, "INFO", `web.OrderController","trace":"<hex 16>","tenant":"<pool 40>","message":"Order 7<int 100000 999999> accepted with <skew 1 9> items, payment method <one card|wallet|invoice|voucher>"`},
		message{4, "DEBUG", `store.ConnectionPool","message":"Pool statistics (total=20, active=<int 0 19>, waiting=<one 0|1|2>, acquired=<int 10000 99999>, wait=<skew 10 9000>us)"`},
		message{4, "INFO", `outbox.Publisher","trace":"<hex 16>","message":"Published <skew 1 500> messages to topic <one order-created|order-paid|order-shipped|order-cancelled> in <skew 1 40> ms"`},
		message{2, "WARN", `payment.PaymentClient","trace":"<hex 16>","message":"Payment provider responded with <one 429|503|500>, retrying (attempt <skew 1 5> of 5)"`},
		message{1, "ERROR", `stock.Reservations","message":"Reservation failed","stack":"java.sql.SQLTransientException: lock wait timeout\n\tat com.example.orders.stock.Reservations.reserve(Reservations.java:<one 212|187>)\n\tat com.example.orders.Checkout.place(Checkout.java:88)\n\tat com.example.orders.web.OrderController.create(OrderController.java:54)"`},
	),
	newService("data/broker", `"cluster":"events-eu-west","component":"`,
		message{4, "INFO", `group-coordinator","message":"Consumer group <one billing|search-indexer|mailer|audit|fraud> has stabilized with <skew 1 12> members, leader is consumer-<uuid>"`},
		message{3, "INFO", `log-manager","message":"Rolled a new segment for partition <one orders|clicks|payments>-<skew 0 23> at offset 4<int 10000000 99999999> in <skew 1 200> ms"`},
		message{4, "WARN", `replica-fetcher","message":"Connection to broker <skew 1 6> was closed before response <int 100000 999999> was read; the fetch session will be re-established"`},
		message{4, "INFO", `socket-server","message":"Accepted connection from /10.12.<skew 0 9>.<int 10 250>:<int 32768 60999> on listener INTERNAL, security protocol SSL"`},
	),
	newService("infra/compute", `"pid":<host 2000 2100>,"module":"compute.`,
		message{3, "INFO", `manager","request":"req-<uuid>","project":"<pool 4>","message":"Instance <one started|stopped|paused|resumed|rebuilt> in <skew 0 20>.<int 10 99> seconds"`},
		message{4, "INFO", `resources","message":"Resource view of the host: total_memory=257024MB used_memory=<int 60000 99999>MB used_disk=<int 100 999>GB used_vcpus=<int 16 60>"`},
		message{4, "INFO", `images","request":"req-<uuid>","message":"Base image is in use by <skew 1 8> local instances"`},
		message{1, "WARNING", `heartbeat","message":"Periodic task report_state outlasted its interval by <skew 0 9>.<int 10 99> seconds; the host may be overloaded"`},
	),
	newService("host/syslog", `"facility":"<one daemon|auth|cron>","boot":<host 100 140>,"unit":"`,
		message{4, "info", `systemd","invocation":"<hex 16>","message":"<one Started|Finished|Starting> <one sysstat-collect.service - system activity accounting tool|logrotate.service - Rotate log files|apt-daily.service - Daily apt download activities>."`},
		message{3, "info", `sshd","message":"Accepted publickey for <one deploy|backup|monitor> from 10.0.3.<int 4 250> port <int 32768 60999> ssh2: ED25519 SHA256:<pool 30>"`},
		message{3, "notice", `chronyd","message":"Selected source 10.0.0.<skew 1 4> (time.example.net), the system clock is off by 0.000<int 100000 999999> seconds"`},
		message{2, "warning", `kernel","message":"TCP: request_sock_TCP: Possible SYN flooding on port <one 443|8080|9092> at <int 100000 999999>.<int 100 999>. Sending cookies."`},
	),
}
