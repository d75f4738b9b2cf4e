/** An empty module of each usual kind, as a user writes it. The benchmarks of TCP, UDP and labs load them from files. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

const SOURCES = {
  plain: `import { putnext } from 'putnext/streams'
const side = { put: (q, mp) => putnext(q, mp) }
export default { name: 'empty-plain', hiwat: 65536, lowat: 16384, open: () => ({}), close() {}, read: side, write: side }
`,
  packet: `import { definePacketModule } from 'putnext/packet'
export default definePacketModule({ name: 'empty-packet', up() {}, down() {} })
`,
  connection: `import { defineConnectionModule } from 'putnext/connection'
function same(bytes, send) {
  send(bytes)
  return bytes.length
}
export default defineConnectionModule({ name: 'empty-connection', open: () => ({}), up: same, down: same })
`,
}

export type EmptyKind = keyof typeof SOURCES
export const EMPTY_KINDS = Object.keys(SOURCES) as readonly EmptyKind[]

/** The keys that load and push modules. */
export interface EmptyModuleKeys {
  readonly node: { modules?: string[]; autopush?: { tcp: string[] } }
  readonly link: { modules?: string[] }
}

/** Writes the modules' files. A connection module goes onto each TCP connection, and the others onto the link. */
export function writeEmptyModules(directory: string, kinds: readonly EmptyKind[]): EmptyModuleKeys {
  const files = kinds.map(kind => {
    const file = join(directory, `empty-${kind}.mjs`)
    writeFileSync(file, SOURCES[kind])
    return file
  })
  const onLink = kinds.filter(kind => kind !== 'connection').map(kind => `empty-${kind}`)
  return {
    node: {
      ...(files.length > 0 && { modules: files }),
      ...(kinds.includes('connection') && { autopush: { tcp: ['empty-connection'] } }),
    },
    link: onLink.length > 0 ? { modules: onLink } : {},
  }
}

export const emptyTitle = (kind: EmptyKind): string => `Putnext node, an empty ${kind} module`
