package machine

import "os"

func systemMemory() (int64, error) { return linuxMemory(os.DirFS("/")) }
