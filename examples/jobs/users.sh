#!/bin/sh
# Gives the services for carts and logins a user each, and prints their passwords. Run it as setup.sh is run.
set -eu

dunlin user add carts --read 'cart/*' --append 'cart/*'
dunlin user add logins --read bucket:logins --write bucket:logins
