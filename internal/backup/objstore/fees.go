package objstore

// readFees has the storage classes in which Amazon charges for reads, beyond the requests and the transfer.
var readFees = map[string]string{
	"STANDARD_IA":         "about $0.01 for each GB read",
	"ONEZONE_IA":          "about $0.01 for each GB read",
	"GLACIER_IR":          "about $0.03 for each GB read",
	"INTELLIGENT_TIERING": "the price of the Frequent Access tier for 30 days after a read",
}

// ReadFee says what Amazon charges for reads from an Entry.Class.
func ReadFee(class string) string { return readFees[class] }

// chargedClass returns a storage class if it has a ReadFee, and else "".
func chargedClass(class string) string {
	if readFees[class] == "" {
		return ""
	}
	return class
}
