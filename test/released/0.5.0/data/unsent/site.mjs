// A file server and a caching client on one node's own stack.
import { CachedFiles } from 'putnext/files'
import { checkNodeConfig, Node } from 'putnext/node'

export async function open() {
  const nfs = { exports: { data: { directory: 'exported', squash: 'none' } } }
  const config = checkNodeConfig({ version: 1, name: 'files', services: { nfs } })
  const node = await Node.start(config, { directory: process.cwd() })
  node.loop.hold()
  const conflicts = []
  const files = await CachedFiles.connect(node, 'nfs://127.0.0.1/data', {
    directory: 'unsent',
    patienceMs: 60_000,
    onConflict: conflict => conflicts.push(conflict),
  })
  return { node, files, conflicts }
}
