/** Declaration of `tls explain`; see {@link CommandSpec}. */
import type { CommandSpec, OptionSpec } from '../../../../tools/cli/command.ts'

/** Options of the commands that make a handshake in order to show it. */
export const HANDSHAKE_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  root: {
    type: 'string',
    value: 'FILE',
    summary: 'file of root CA certificates to trust',
    fallback:
      "the public root CAs. If --node names a node in a lab that has a CA, the default is that lab's " +
      'root CA',
  },
  node: {
    type: 'string',
    short: 'n',
    value: 'NODE',
    summary: "connect through this node's stack",
    fallback: "use this machine's kernel sockets",
  },
  name: {
    type: 'string',
    value: 'NAME',
    summary: "name that the server's certificate must contain",
    fallback: 'HOST',
  },
  rpc: {
    type: 'flag',
    summary:
      "before the handshake, ask the server to start TLS with an RPC call, like STARTTLS. Putnext's " +
      'key-value store and NFS servers require this',
  },
  program: {
    type: 'string',
    value: 'NUMBER.VERSION',
    summary: 'RPC program and version to name in the call that starts TLS; implies --rpc',
    fallback: '100000.2',
  },
  timeout: {
    type: 'duration',
    value: 'TIME',
    min: 1,
    max: 600_000,
    summary: 'maximum time to wait for each stage of the connection',
    fallback: '5s',
  },
}

const tlsExplain: CommandSpec = {
  name: 'tls explain',
  groupSummary: 'Inspect TLS handshakes.',
  summary: 'show a TLS handshake step by step',
  description:
    'Connects to the server and explains each handshake message. The output shows how each side ' +
    'proves its identity, which key they agree on, and what an eavesdropper can see. The command ' +
    'sends no application data.\n\n' +
    "The exit code is 3 if the server rejects the handshake, or if the server's certificate fails " +
    'verification.',
  arguments: [{ name: 'HOST:PORT', summary: 'server to connect to; the default port is 443' }],
  options: {
    ...HANDSHAKE_OPTIONS,
    cert: { type: 'string', value: 'FILE', summary: 'client certificate file, for mutual TLS' },
    key: {
      type: 'string',
      value: 'FILE',
      summary: 'private key file of the client certificate',
      fallback: 'read the key from the --cert file',
    },
  },
  examples: [
    {
      command: 'tls explain 10.77.1.2:80 --root root.crt --cert alice.crt --key alice.key',
      text: 'Explain a mutual TLS (mTLS) handshake',
    },
    {
      command: 'tls explain n1:7379 --node shop/n2 --rpc',
      text: 'Explain the handshake with a store in a lab',
    },
  ],
  load: async () => (await import('./tls-explain.ts')).tlsExplain,
}

export const TLS_COMMANDS: readonly CommandSpec[] = [tlsExplain]
