/** The option `--root` of the commands that call an authority: a fingerprint, or a file. */
import { existsSync } from 'node:fs'

export const isRootFile = (root: string): boolean => existsSync(root) || /[./\\]/.test(root)
