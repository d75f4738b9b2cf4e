/** Declarations of the commands that make and explain certificates; see {@link CommandSpec}. */
import type { CommandSpec, OptionSpec } from '../../../../tools/cli/command.ts'
import { HANDSHAKE_OPTIONS } from '../tls/tls-commands.ts'

const YEARS_30_MS = 30 * 365 * 86_400_000

const lifetime = (summary: string, fallback: string): OptionSpec => ({
  type: 'duration',
  value: 'TIME',
  min: 1_000,
  max: YEARS_30_MS,
  summary,
  fallback,
})

const caInit: CommandSpec = {
  name: 'ca init',
  groupSummary: 'Run a certificate authority (CA) and manage certificates.',
  groupKnownAs: 'cert certs certificate openssl pki acme mtls',
  summary: 'create a root CA and an intermediate CA',
  description:
    'Writes root.crt, root.key, authority.crt and authority.key, and prints the fingerprint of the ' +
    'root certificate. The root certificate is valid for 20 years.\n\n' +
    'The root key is needed only for --renew, so move root.key off this machine.',
  arguments: [
    { name: 'DIRECTORY', summary: 'directory to write the files to (default: ./ca)', optional: true },
  ],
  options: {
    name: {
      type: 'string',
      value: 'NAME',
      summary:
        'name of the CA; with the name shop, the certificates are named "shop root" and "shop authority"',
      fallback: 'Putnext',
    },
    'root-key': {
      type: 'string',
      value: 'FILE',
      summary: "path of the root CA's private key",
      fallback: 'DIRECTORY/root.key',
    },
    lifetime: lifetime("how long the intermediate CA's certificate is valid", '1825d'),
    renew: { type: 'flag', summary: 'keep the root CA, and replace only the intermediate CA' },
  },
  examples: [
    { command: 'ca init --name shop', text: 'Create a CA named shop in ./ca' },
    {
      command: 'ca init --renew --root-key /media/stick/root.key',
      text: 'Replace the intermediate CA, using a root key on a USB stick',
    },
  ],
  load: async () => (await import('./ca-init.ts')).caInit,
}

const caIssue: CommandSpec = {
  name: 'ca issue',
  summary: 'issue a certificate manually',
  description:
    'Writes NAME.key, NAME.crt and a copy of root.crt. If you replace the files of a running node, ' +
    'the node loads the new files within 2 seconds.\n\n' +
    'If a server uses the certificate, clients accept it only for NAME and for the names and ' +
    'addresses given with --for.',
  arguments: [
    {
      name: 'KIND',
      summary: 'kind of holder: node, person (a user), or host (any server that is not a node)',
      values: async () => (await import('./ca-issue.ts')).KINDS,
    },
    { name: 'NAME', summary: "name of the certificate's holder" },
  ],
  options: {
    ca: { type: 'string', value: 'DIRECTORY', summary: 'directory of the CA', fallback: './ca' },
    lab: {
      type: 'string',
      value: 'LAB',
      summary: 'use the CA of this running lab. The lab file must enable mTLS with the key "trust"',
    },
    for: {
      type: 'string',
      value: 'HOST',
      repeat: true,
      summary: 'IP address or additional DNS name for the certificate; separate several with commas',
    },
    group: {
      type: 'string',
      short: 'g',
      value: 'GROUP',
      repeat: true,
      summary: 'group to put the holder in; separate several groups with commas',
    },
    lifetime: lifetime('how long the certificate is valid, such as 12h or 90d', '90d'),
    request: {
      type: 'string',
      value: 'FILE',
      summary:
        'issue the certificate for this certificate signing request (CSR), instead of generating a key',
    },
    output: {
      type: 'string',
      short: 'o',
      value: 'DIRECTORY',
      summary: 'directory to write the key and certificates to',
      fallback: 'the current directory',
    },
    force: { type: 'flag', summary: 'overwrite existing files' },
  },
  examples: [
    {
      command: 'ca issue node n1 --for 10.77.1.2',
      text: 'Create n1.key and n1.crt for the "trust" section of a node\'s configuration',
    },
    {
      command: 'ca issue person alice --group admins --lab shop',
      text: 'Create a certificate with which alice can use curl or etcdctl in the lab shop',
    },
  ],
  load: async () => (await import('./ca-issue.ts')).caIssue,
}

const caShow: CommandSpec = {
  name: 'ca show',
  summary: 'show and check a certificate and its chain',
  description:
    'The command can also show certificate signing requests and revocation lists. The exit code is 3 ' +
    'if the chain cannot be verified against its root.',
  arguments: [{ name: 'FILE|HOST', summary: 'a PEM or DER file, or a server to connect to, as HOST[:PORT]' }],
  options: HANDSHAKE_OPTIONS,
  examples: [
    {
      command: 'ca show n1.crt --root root.crt',
      text: 'Check a certificate file against a root certificate',
    },
    {
      command: 'ca show n1:80 --node shop/n2',
      text: 'Show the certificate chain that a server in a lab sends',
    },
  ],
  load: async () => (await import('./ca-show.ts')).caShow,
}

export const CA_COMMANDS: readonly CommandSpec[] = [caInit, caIssue, caShow]
