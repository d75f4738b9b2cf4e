/** Declaration of `putnext rpcgen`, the interface compiler; see {@link CommandSpec}. */
import type { CommandSpec } from '../../../tools/cli/command.ts'

const rpcgen: CommandSpec = {
  name: 'rpcgen',
  summary: 'generate TypeScript from an ONC RPC interface file',
  description:
    'Reads an interface file in the language of RFC 5531 and RFC 4506, the same language that rpcgen ' +
    'for C accepts. The command writes types, codecs, a procedure table, a client and a server ' +
    'skeleton to DIR. The generated code keeps the comments of FILE, and the same input always ' +
    'produces the same output.\n\n' +
    'Without --out, the command only checks FILE. The exit code is 3 if FILE has errors.\n\n' +
    'You can put these annotations in the comments of FILE:\n\n' +
    '- @number: represent a hyper (a 64-bit integer) as a JavaScript number instead of a bigint.\n' +
    '- @view: represent an opaque (a byte array) as a view into the message, without copying it.\n' +
    '- @latin1: read a string as raw bytes (Latin-1) instead of UTF-8.\n' +
    '- @idempotent: declare that a procedure is safe to run twice.',
  arguments: [{ name: 'FILE', summary: 'interface file, such as calc.x' }],
  options: {
    out: {
      type: 'string',
      short: 'o',
      value: 'DIR',
      summary: 'directory to write the generated files to; it is created if necessary',
      fallback: 'only check FILE',
    },
    'one-file': { type: 'flag', summary: 'put all generated code in a single file, NAME-types.ts' },
    wireshark: { type: 'flag', summary: 'also generate a Wireshark dissector in Lua' },
    with: {
      type: 'string',
      repeat: true,
      value: 'FILE',
      summary: 'additional file of definitions to read before FILE',
    },
    include: {
      type: 'string',
      short: 'I',
      repeat: true,
      value: 'DIR',
      summary: 'additional directory to search for included files',
    },
    define: {
      type: 'string',
      short: 'D',
      repeat: true,
      value: 'NAME[=TEXT]',
      summary: 'define a preprocessor macro, as #define does',
    },
    hyper: {
      type: 'string',
      value: 'FORM',
      choices: ['bigint', 'number'],
      summary: 'JavaScript type to use for a hyper (a 64-bit integer)',
      fallback: 'bigint',
    },
    strings: {
      type: 'string',
      value: 'FORM',
      choices: ['utf8', 'latin1'],
      summary: 'character encoding of strings',
      fallback: 'utf8',
    },
    views: {
      type: 'flag',
      summary: 'represent every opaque (byte array) as a view into the message, without copying it',
    },
    imports: {
      type: 'string',
      value: 'SUFFIX',
      choices: ['.ts', '.js'],
      summary: 'file extension to use in imports between the generated files',
      fallback: '.ts',
    },
  },
  examples: [
    {
      command: 'rpcgen nfs3.x -o src/nfs',
      text: 'Generate types, codecs, a client and a server for NFS in src/nfs',
    },
    { command: 'rpcgen calc.x -o build --wireshark', text: 'Also generate the Wireshark dissector calc.lua' },
    {
      command: 'rpcgen nis_callback.x --with nis.x',
      text: 'Check a file that uses definitions from another file',
    },
  ],
  load: async () => (await import('./rpcgen.ts')).rpcgen,
}

export const RPCGEN_COMMANDS: readonly CommandSpec[] = [rpcgen]
