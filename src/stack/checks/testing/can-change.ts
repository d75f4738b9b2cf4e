/** Guesses from a module's source whether it can change a packet. The answer decides only whether a note is shown. */

const COMMENTS = /\/\*[\s\S]*?\*\/|(?<!:)\/\/.*/g
const WRITE_PATTERNS = [
  // Methods of a packet
  /\.((set|remove|replace|insert)[A-Z\d]\w*|push[A-Z]\w*|popHeaders|reply|computeChecksum|writable|take)\(/,
  /\b(translateIp|fragmentPacket)\(/,
  // Calls and assignments on messages
  /\b(unshare|(un)?prepend|adjmsg|linkb|allocb|allocHeader|esballoc|messageFrom|copy(b|msg|Bytes)|bytes|buildMessage)\(/,
  /\.dblk\b|(bytes\[.*\]|\.[rw]ptr)\s*([-+^|&]?=[^=]|--)/,
  // Code that is in another file
  /\b(from|import\(?|require\()\s*['"](?!putnext\b|node:)/,
]

/** @param source - undefined if it is unknown */
export function canChangePackets(source: string | undefined): boolean {
  const code = source?.replace(COMMENTS, '')
  return code === undefined || WRITE_PATTERNS.some(sign => sign.test(code))
}
