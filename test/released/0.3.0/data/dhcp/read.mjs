import { READING, setClock } from '../clock.mjs'
import { print, show } from '../commands.mjs'
import { runClient, startServer } from './site.mjs'

setClock(READING)
print('pc1 without its server', await runClient(1))
await startServer()
await show('boot leases ./server.sock', 'nowMs')
print('pc2 gets the other address', (await runClient(2)).addresses)
process.exit()
