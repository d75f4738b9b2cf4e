import { rmSync, writeFileSync } from 'node:fs'

const lock = `${process.env.PUTNEXT_DATA}/lock`
writeFileSync(lock, '')
try {
  process.exit(0)
} finally {
  rmSync(lock)
}
