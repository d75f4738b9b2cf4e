/** A source file and all that it imports as one module, for a process that cannot load TypeScript. */
import { build } from 'rolldown'

export async function bundled(input: string): Promise<string> {
  return (await build({ input, platform: 'node', write: false })).output[0].code
}
