/** Declarations of the commands for a running authority and the nodes that join it; see {@link CommandSpec}. */
import type { CommandSpec, OptionSpec } from '../../../../tools/cli/command.ts'

const node: OptionSpec = {
  type: 'string',
  short: 'n',
  value: 'NODE',
  summary: 'node that runs the CA, which is configured as services.authority',
  fallback: 'the node on this machine that runs a CA, if there is exactly one',
}

const caCode: CommandSpec = {
  name: 'ca code',
  summary: 'create a one-time code that lets a new node join',
  description:
    'Prints the command to run on the new node. The code determines the name, groups and addresses ' +
    'in every certificate that the node gets. If you give no IP address with --for, the certificates ' +
    'contain the address that the node connects from when it joins.\n\n' +
    'Creating a code invalidates any unused code for the same name.',
  arguments: [{ name: 'NAME', summary: 'name of the new node' }],
  options: {
    group: {
      type: 'string',
      short: 'g',
      value: 'GROUP',
      repeat: true,
      summary: 'group to put the node in; separate several groups with commas',
    },
    for: {
      type: 'string',
      value: 'HOST',
      repeat: true,
      summary: 'IP address or additional DNS name for the certificate; separate several with commas',
    },
    lifetime: {
      type: 'duration',
      value: 'TIME',
      min: 1_000,
      max: 7 * 86_400_000,
      summary: 'time until the code expires',
      fallback: '1h',
    },
    node,
  },
  examples: [
    { command: 'ca code n2 --group web', text: 'Create a code for the node n2 in the group web' },
    {
      command: 'ca code n3 --for 10.77.1.3,fd00::3 --json',
      text:
        'Create a code for a node with two addresses (the JSON includes an External Account Binding for ' +
        'ACME clients)',
    },
  ],
  load: async () => (await import('./authority-calls.ts')).caCode,
}

const caList: CommandSpec = {
  name: 'ca list',
  summary: 'list the certificates and unused codes of a running CA',
  options: {
    all: {
      type: 'flag',
      short: 'a',
      summary: 'list every certificate, instead of only the newest certificate of each holder',
    },
    node,
  },
  examples: [
    { command: 'ca list', text: "List the certificates and codes, and show the root's fingerprint" },
  ],
  load: async () => (await import('./authority-calls.ts')).caList,
}

const caRevoke: CommandSpec = {
  name: 'ca revoke',
  summary: 'revoke certificates before they expire',
  description:
    'Revoking a node revokes all of its certificates and codes, so the node can no longer renew its ' +
    'certificate. Other nodes that can reach the CA enforce the revocation within a minute, even on ' +
    'connections that are already open. The command names the nodes that have not confirmed the revocation ' +
    'yet, and "putnext ca list" keeps naming them until they have.',
  arguments: [
    {
      name: 'HOLDER',
      summary:
        "a holder's name, a certificate's serial number, or a certificate file. To state the kind of " +
        'holder, write node:NAME, person:NAME or host:NAME',
    },
  ],
  options: {
    reason: {
      type: 'string',
      value: 'REASON',
      choices: ['unspecified', 'key-compromise', 'affiliation-changed', 'superseded', 'retired'],
      summary: 'reason to record in the revocation list',
    },
    node,
  },
  examples: [
    { command: 'ca revoke n2 --reason key-compromise', text: 'Revoke the certificates of a stolen machine' },
    { command: 'ca revoke ./alice.crt', text: 'Revoke a certificate that was issued with "ca issue"' },
  ],
  load: async () => (await import('./authority-calls.ts')).caRevoke,
}

const nodeJoin: CommandSpec = {
  name: 'node join',
  summary: 'get a certificate for a new node by using a one-time code',
  description:
    'Generates a key, requests a certificate from the CA, and writes NAME.key, NAME.crt and root.crt. ' +
    'The command trusts the CA only if its root certificate matches --root.\n\n' +
    'The command also prints a "trust" section for the node\'s configuration file. Once the node is ' +
    'started with that section, it renews its certificate automatically.',
  arguments: [
    { name: 'ADDRESS', summary: 'address of the CA, as HOST or HOST:PORT; the default port is 7443' },
  ],
  options: {
    root: {
      type: 'string',
      value: 'FINGERPRINT',
      summary: 'fingerprint or file of the root CA certificate (required)',
    },
    code: {
      type: 'string',
      value: 'ONCE',
      summary: 'one-time code from "putnext ca code"; required unless PUTNEXT_CODE is set',
    },
    node: {
      ...node,
      summary: "connect to the CA through this running node's stack",
      fallback: "use this machine's kernel sockets",
    },
    file: {
      type: 'string',
      short: 'f',
      value: 'FILE',
      summary: 'add the "trust" section to this node configuration file',
    },
    output: {
      type: 'string',
      short: 'o',
      value: 'DIRECTORY',
      summary: 'directory to write the key and certificates to',
      fallback:
        'the directory that contains the file given with --file. Without --file, the default is the ' +
        'current directory',
    },
    force: { type: 'flag', summary: 'overwrite root.crt even if it contains a different root certificate' },
  },
  examples: [
    {
      command: 'node join 10.77.1.1 --root FINGERPRINT --code ONCE --file n2.yaml',
      text: 'Join, and update n2.yaml so that it is ready for "putnext node run"',
    },
    {
      command: 'node join 10.77.1.1 --root FINGERPRINT --code ONCE --node n2',
      text: 'Join through the stack of n2, if only that node can reach the CA',
    },
  ],
  load: async () => (await import('./node-join.ts')).nodeJoin,
}

export const AUTHORITY_COMMANDS: readonly CommandSpec[] = [caCode, caList, caRevoke, nodeJoin]
