// The folder of a sweep, and its lab.
import { copyFileSync } from 'node:fs'
import { putnext } from '../../../0.3.0/data/commands.mjs'

copyFileSync(new URL('lab.yaml', import.meta.url), 'lab.yaml')
await putnext('lab sweep lab.yaml --set delay=10ms,40ms --seeds 1-2 --jobs 1 -o old')
