// The folder of a sweep with the limits of flows, late replies, and the hash of each run's trace.
import { copyFileSync } from 'node:fs'
import { putnext } from '../../../0.3.0/data/commands.mjs'

copyFileSync(new URL('lab.yaml', import.meta.url), 'lab.yaml')
await putnext('lab sweep lab.yaml --set queue=100,200 --seeds 1 --jobs 1 -o old')
