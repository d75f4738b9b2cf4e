// A file server, and a client that asks it for a lock.
import { copyFileSync } from 'node:fs'
import { checkNodeConfig, Node } from 'putnext/node'
import { expose, putnext } from '../commands.mjs'

const services = { nfs: { exports: { data: { directory: 'exported', squash: 'none' } } } }

const call = async (words, argument) =>
  (
    await putnext(
      `rpc call 127.0.0.1 ${words} - -p 2049 -n ./files.sock --uid ${process.getuid()} -I lock.x`,
      JSON.stringify(argument),
    )
  ).result

/** Starts the server. @returns a function that asks for a lock, or reclaims it, and returns the answer */
export async function serve() {
  copyFileSync(new URL('lock.x', import.meta.url), 'lock.x')
  await expose(await Node.start(checkNodeConfig({ version: 1, name: 'files', services })))
  const root = await call('MOUNT MNT', '/data')
  const { handle } = await call('NFS LOOKUP', { directory: root.handle, name: 'notes.txt' })
  const range = { caller: 'client', handle, owner: 'text:me', process: 1, offset: '0', length: '0' }
  return async reclaim =>
    (await call('NLM LOCK', { cookie: 'text:1', block: false, exclusive: true, ...range, reclaim, state: 1 }))
      .status
}
