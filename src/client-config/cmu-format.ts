import * as z from 'zod'
import { filledText, OBJECT, port, text } from './schema-fields.js'

const yesNo = z.enum(['yes', 'no'], { error: 'expected "yes" or "no"' })

/** Unknown keys pass. */
const server = {
  hostname: text,
  name: filledText,
  port,
  certificate: text.optional(),
  pkey: text.optional(),
  CAfile: text.optional(),
  CApath: text.optional(),
  server_ssl: yesNo.optional(),
  ssl_ciphers: text.optional(),
  // AWS doesn't document whether a disabled server keeps its number, and a wrong number is the wrong HSM.
  enable: z.literal('yes', { error: 'expected "yes"' }).optional(),
  e2e_encryption: z
    .looseObject({ enable: yesNo.optional(), owner_cert_path: text.optional() }, { error: OBJECT })
    .optional(),
}

/** A client config of cloudhsm_mgmt_util. */
export const cmuSchema = z.looseObject(
  {
    servers: z
      .array(z.looseObject(server, { error: OBJECT }), { error: 'expected a list' })
      .min(1, { error: 'expected at least one server' }),
  },
  { error: OBJECT },
)
