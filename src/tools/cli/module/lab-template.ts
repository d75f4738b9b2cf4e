/** The lab that `putnext module new` writes beside a module, with traffic that passes through that kind of module. */
import type { Template } from './module-template.ts'

interface Traffic {
  /** What the client does, for the first line of both files. */
  readonly what: string
  /** Absent if the module makes its own traffic. */
  readonly code?: (name: string) => string
}

const PINGS: Traffic = {
  what: 'sends 20 UDP datagrams a second, and the server echoes them',
  code: () => `import { createSocket } from 'putnext/dgram'

export default {
  start(_options, { host }) {
    const socket = createSocket(host, 'udp4').on('error', () => {})
    const timer = setInterval(() => socket.send('hello', 7, 'server'), 50)
    const abandon = () => clearInterval(timer)
    return { abandon, close: () => (abandon(), void socket.close()) }
  },
}
`,
}

const LINES: Traffic = {
  what: 'writes four lines a second to a TCP connection, and shows their echo on the timeline',
  code: () => `import { connect } from 'putnext/net'

export default {
  start(_options, { host }) {
    const show = text => host.runtime.watcher?.mark({ kind: 'service', text })
    const socket = connect(host, { host: 'server', port: 7 })
    socket.on('data', bytes => show(\`reads \${JSON.stringify(String(bytes))}\`))
    socket.on('error', error => show(\`has lost its connection: \${error.message}\`))
    const timer = setInterval(() => socket.writable && socket.write('hello\\n'), 250)
    const abandon = () => clearInterval(timer)
    return { abandon, close: () => (abandon(), void socket.destroy()) }
  },
}
`,
}

const bulk = (hasOwnTransport: boolean): Traffic => ({
  what: 'sends to the server as fast as the link allows',
  code: name => `import { connect, createServer } from 'putnext/net'
${hasOwnTransport ? "import { withTransport } from 'putnext/transport'\n" : ''}
export default {
  start({ to }, { host }) {
    ${hasOwnTransport ? `host = withTransport(host, '${name}')\n    ` : ''}if (to === undefined) {
      const server = createServer(host, socket => socket.on('error', () => {}).resume()).listen(5000)
      return { close: () => void server.close() }
    }
    const socket = connect(host, { host: to, port: 5000 })
    const fill = () => {
      while (socket.write(Buffer.alloc(16_384)));
    }
    socket.on('connect', fill).on('drain', fill)
    socket.on('error', error => host.runtime.watcher?.mark({ kind: 'service', text: error.message }))
    return { close: () => void socket.destroy() }
  },
}
`,
})

const SENDER = 'services: { own: { traffic: { module: ./traffic.mjs } } }'
const STARTS_LAST = 'depends_on: { server: started }'

const echoLab = (client: string, links: string): string => `nodes:
  client:
    ${[client, SENDER, STARTS_LAST].filter(Boolean).join('\n    ')}
  server: { services: [echo] }

links:
${links}
`

const bulkLab = (client: string, impair: string): string => `nodes:
  client:
    ${[client, SENDER.replace('.mjs', '.mjs, to: server'), STARTS_LAST].filter(Boolean).join('\n    ')}
  server:
    ${SENDER}

links:
  - endpoints: [client, server]
    impair: { rate: 1mbit, delay: 10ms, ${impair} }
`

const WIRE = '  - client -- server'

interface KindLab {
  readonly traffic: Traffic
  readonly body: (name: string) => string
  /** An edit whose effect is plain to see. */
  readonly tip: string
}

const onLink: KindLab = {
  traffic: PINGS,
  body: name => echoLab(`modules: [${name}]`, WIRE),
  tip: 'change the line below "Try it"',
}

const LABS: Readonly<Record<string, KindLab>> = {
  plain: onLink,
  packet: onLink,
  connection: { ...onLink, traffic: LINES, body: name => echoLab(`autopush: { tcp: [${name}] }`, WIRE) },
  queue: {
    traffic: bulk(false),
    body: name => bulkLab('', `limit: 500ms, queue: ${name}`),
    tip: 'change "if (!isChosen ||" to "if (queue.random() > 0.1 ||", and the queue drops a tenth of the packets',
  },
  congestion: {
    traffic: bulk(false),
    body: name => bulkLab(`tcp: { congestion: ${name} }`, 'limit: 200ms'),
    tip: 'change alpha to 50 and beta to 60, and the queue of the link overflows',
  },
  transport: {
    traffic: bulk(true),
    body: () => bulkLab('', 'limit: 1s, loss: 1%'),
    tip: 'change WINDOW to 1, and the rate falls',
  },
  protocol: {
    traffic: { what: 'and the server find each other with the hellos of the protocol' },
    body: () => `nodes: { client: , server: }\n\nlinks:\n${WIRE}\n`,
    tip: onLink.tip,
  },
  driver: {
    traffic: PINGS,
    body: name =>
      echoLab(
        '',
        `  - { name: left, endpoints: [client, server] }
  - { name: right, endpoints: [client, server] }
  - { name: both, endpoints: ["client:own0", "server:own0"], driver: ${name}, lower: [left, right] }`,
      ),
    tip: 'change "legs.find(" to "legs.findLast(", and the traffic moves to the other link',
  },
}

export const labTip = (kind: string): string => LABS[kind]!.tip

/**
 * @param file - the module's file
 * @returns no files for a kind that is no part of a node's stack
 */
export function labTemplate(name: string, kind: string, file: string): Template {
  const lab = LABS[kind]
  if (lab === undefined) return {}
  const { traffic, body } = lab
  return {
    'lab.yaml': `# A lab for ${file}. Open it with: putnext view lab.yaml
# The client ${traffic.what}.
version: 1
name: ${name}
mode: inproc
modules: [./${file}]
# The web UI opens on the client's plumbing, and each save restarts the lab.
view: { plumbing: client, watch: true }

${body(name)}`,
    ...(traffic.code && {
      'traffic.mjs': `// The traffic of lab.yaml. The client ${traffic.what}.\n${traffic.code(name)}`,
    }),
  }
}

/** Whether a text is exactly what `labTemplate` gives under this file name, for any module. */
export function isFromLabTemplate(fileName: string, text: string): boolean {
  const name = /(?:^name: |withTransport\(host, ')([\w-]+)/m.exec(text)?.[1] ?? ''
  const file = /^# A lab for (\S+)\. /.exec(text)?.[1] ?? ''
  return Object.keys(LABS).some(kind => labTemplate(name, kind, file)[fileName] === text)
}

export const labReadme = (kind: string, file: string): string => `## See it run

\`\`\`sh
putnext view lab.yaml
\`\`\`

The web UI shows the module in a running stack${LABS[kind]!.traffic.code ? ', with the traffic of `traffic.mjs`' : ''}. Edit \`${file}\` and save it: the lab restarts with your code, or shows the mistake at its line. This needs no root.

For a start, ${labTip(kind)}.
`
