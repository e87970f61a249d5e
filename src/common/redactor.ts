/**
 * Parts of a secret of this length are removed too, because echoes get cut and lines get wrapped.
 */
const PIECE = 8

/** Removes passwords from another program's output before it's shown. */
export class Redactor {
  readonly #pieces = new Set<string>()

  /** A part that was `shown` before stays: to hide a prompt would tell that the password has it. */
  add(secret: string, shown = ''): void {
    if (secret !== '') this.#pieces.add(secret)
    for (let at = 0; at + PIECE <= secret.length; at += 1) {
      const piece = secret.slice(at, at + PIECE)
      if (!shown.includes(piece)) this.#pieces.add(piece)
    }
  }

  redact(text: string): string {
    const found: { from: number; to: number }[] = []
    for (const piece of this.#pieces) {
      for (let at = text.indexOf(piece); at >= 0; at = text.indexOf(piece, at + 1)) {
        found.push({ from: at, to: at + piece.length })
      }
    }
    if (found.length === 0) return text
    let result = ''
    let end = 0
    // Pieces that overlap are one secret.
    for (const { from, to } of found.sort((a, b) => a.from - b.from)) {
      if (from >= end) result += `${text.slice(end, from)}[secret]`
      end = Math.max(end, to)
    }
    return result + text.slice(end)
  }
}

/** Returns a password, and how it looks inside JSON, a URL, or a longer text in base64. */
export function encodingsOf(password: string): string[] {
  // Base64 encodes three bytes at a time, so the characters at both ends depend on the neighbors.
  const inBase64 = ['', ' ', '  '].map((before) => {
    const bytes = Buffer.from(before + password)
    const start = Math.ceil((before.length * 4) / 3)
    return bytes.toString('base64').slice(start, Math.floor((bytes.length * 4) / 3))
  })
  return [
    password,
    JSON.stringify(password).slice(1, -1),
    encodeURIComponent(password),
    ...inBase64,
  ]
}
