/** Declarations of the `putnext wg` commands; see {@link CommandSpec}. */
import { type CommandSpec, NODE } from '../command.ts'

const show: CommandSpec = {
  name: 'wg show',
  groupSummary: 'Show WireGuard links and generate keys.',
  groupKnownAs: 'wireguard wg-quick vpn',
  summary: 'show the WireGuard links of one node or all nodes, like "wg show"',
  description:
    'To start a node with a WireGuard link, run "putnext node run wg0.conf". See ' +
    'docs/guides/wireguard.md.\n\n' +
    'If you give a FIELD, the command prints only that field, in the tab-separated format that wg ' +
    'uses for scripts. The fields are public-key, listen-port, peers, endpoints, allowed-ips, ' +
    'latest-handshakes, transfer, persistent-keepalive and dump.\n\n' +
    'The node never reveals its private key or preshared keys.',
  arguments: [
    { ...NODE, summary: `${NODE.summary}; use "all" for every node`, optional: true },
    {
      name: 'FIELD',
      summary: 'print only this field, in a format for scripts',
      optional: true,
      values: async () => Object.keys((await import('./wg-show.ts')).FIELDS),
    },
  ],
  examples: [
    { command: 'wg show', text: 'Show all peers, with their latest handshakes and bytes transferred' },
    {
      command: 'wg show wg0 latest-handshakes',
      text: "Print the time of each peer's latest handshake, for use in a script",
    },
  ],
  load: async () => (await import('./wg-show.ts')).wgShow,
}

const genkey: CommandSpec = {
  name: 'wg genkey',
  summary: 'print a new private key',
  examples: [
    {
      command: 'wg genkey > private.key',
      text: 'Save a new private key (run "umask 077" first to keep the file private)',
    },
  ],
  load: async () => (await import('./wg-keys.ts')).wgGenkey,
}

const pubkey: CommandSpec = {
  name: 'wg pubkey',
  summary: 'read a private key from stdin and print its public key',
  examples: [{ command: 'wg pubkey < private.key', text: 'Print the public key to give to your peers' }],
  load: async () => (await import('./wg-keys.ts')).wgPubkey,
}

const genpsk: CommandSpec = {
  name: 'wg genpsk',
  summary: 'print a new preshared key',
  examples: [{ command: 'wg genpsk', text: 'Generate a PresharedKey, which both peers must use' }],
  load: async () => (await import('./wg-keys.ts')).wgGenpsk,
}

export const WG_COMMANDS: readonly CommandSpec[] = [show, genkey, pubkey, genpsk]
