/** Declarations of the commands for audit logs; see {@link CommandSpec}. */
import { type ArgumentSpec, type CommandSpec, NODE } from '../../../tools/cli/command.ts'

const LOG: ArgumentSpec = {
  name: 'LOG',
  summary: 'directory of an audit log (or a copy of that directory), or individual log files in order',
  repeat: true,
}

const auditShow: CommandSpec = {
  name: 'audit show',
  groupSummary: "Read and verify a node's signed audit log.",
  summary: 'print the entries of an audit log without verifying them',
  arguments: [LOG],
  options: {
    by: {
      type: 'string',
      value: 'NAME',
      summary: 'show only entries for requests from this user or node, such as alice or node:n1',
    },
    action: {
      type: 'string',
      value: 'PREFIX',
      summary: 'show only actions that start with this prefix, such as store or control.plumbing',
    },
    last: {
      type: 'integer',
      short: 'n',
      value: 'N',
      min: 1,
      max: 1_000_000,
      summary: 'show only the last N matching entries',
    },
  },
  streams: true,
  examples: [
    { command: 'audit show audit --by alice -n 20', text: 'Show the last 20 changes that alice made' },
  ],
  load: async () => (await import('./audit.ts')).auditShow,
}

const auditVerify: CommandSpec = {
  name: 'audit verify',
  summary: 'verify an audit log against the root certificate',
  description:
    'Reports the first entry that was altered, removed, reordered or forged, and then exits with code ' +
    '3. Entries that were cut off the end of the log are detected only if you give --head.',
  arguments: [LOG],
  options: {
    root: { type: 'string', value: 'FILE', summary: 'file of the root CA certificate' },
    revoked: {
      type: 'string',
      value: 'FILE',
      repeat: true,
      summary:
        'file of a certificate revocation list. The exit code is 3 if an entry was signed after its ' +
        'certificate had been revoked',
    },
    head: {
      type: 'string',
      value: 'HEAD',
      summary:
        'check that the log still contains this entry. Give a file written by "audit head", or the ' +
        'NUMBER:HASH that an earlier "audit verify" printed',
    },
  },
  examples: [
    {
      command: 'audit verify copy --root root.crt --head monday.head',
      text: 'Verify a copy of a log, and check that it still contains the entry saved in monday.head',
    },
  ],
  load: async () => (await import('./audit.ts')).auditVerify,
}

const auditHead: CommandSpec = {
  name: 'audit head',
  summary: "print the last entry of a node's audit log, with its signature",
  arguments: [NODE],
  examples: [
    {
      command: 'audit head n1 > monday.head',
      text: 'Save the last entry (keep the file where the node cannot modify it)',
    },
  ],
  load: async () => (await import('./audit.ts')).auditHead,
}

export const AUDIT_COMMANDS: readonly CommandSpec[] = [auditShow, auditVerify, auditHead]
