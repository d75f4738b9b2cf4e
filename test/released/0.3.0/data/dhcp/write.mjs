// The leases of a DHCP server, and the lease that its client keeps.
import { mkdirSync } from 'node:fs'
import { setClock, WRITING } from '../clock.mjs'
import { runClient, startServer } from './site.mjs'

setClock(WRITING)
mkdirSync('boot')
await startServer()
await runClient(1)
process.exit()
