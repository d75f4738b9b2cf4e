// The folder of a sweep with the event `flows`, its lab and its table of sizes.
import { copyFileSync } from 'node:fs'
import { putnext } from '../../../0.3.0/data/commands.mjs'

for (const name of ['lab.yaml', 'sizes.txt']) copyFileSync(new URL(name, import.meta.url), name)
await putnext('lab sweep lab.yaml --set delay=10ms,40ms --seeds 1 --jobs 1 -o old')
