import { expect, test } from '@jest/globals'
import { nearest } from '../../src/common/text.js'

test('nearest suggests a name only if a typo explains the difference', () => {
  expect(nearest('us-esat-1', ['eu-central-1', 'us-east-2', 'us-east-1'])).toEqual([
    'us-east-1',
    'us-east-2',
  ])
  expect(nearest('CU:App_Cripto', ['CU:app_crypto', 'CO:admin', 'CU:app_crypto'])).toEqual([
    'CU:app_crypto',
  ])
  expect(nearest('mars', ['us-east-1'])).toEqual([])
})
