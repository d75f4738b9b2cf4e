import { print } from '../commands.mjs'
import { serve } from './site.mjs'

// A server has a grace period only if its file names a host.
const lock = await serve()
print('a new lock', await lock(false))
print('the old lock', await lock(true))
process.exit()
