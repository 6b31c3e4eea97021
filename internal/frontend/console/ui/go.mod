// This file keeps the console's source and its node_modules out of Dunlin's Go module.
module dunlin-console
