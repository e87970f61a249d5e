AWSTemplateFormatVersion: '2010-09-09'
Description: The two roles that lockstep assumes in an account with CloudHSM clusters. Create them in one Region only.

Parameters:
  CallerRoleArns:
    Type: CommaDelimitedList
    Description: The roles that rotate and repair, such as the rotation task's and your operators'
  CheckerRoleArns:
    Type: CommaDelimitedList
    Description: The roles that only check, such as the check task's
  ClusterIds:
    Type: CommaDelimitedList
    Description: The clusters of this account's families, with all clones
  LockTableArn:
    Type: String
  TopicArn:
    Type: String

Resources:
  Role:
    Type: AWS::IAM::Role
    Properties:
      RoleName: lockstep
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement:
          - { Effect: Allow, Action: sts:AssumeRole, Principal: { AWS: !Ref CallerRoleArns } }
      Policies:
        - PolicyName: rotate
          # What `lockstep doctor FAMILY --print-policy` prints, for all families of the account.
          PolicyDocument:
            Version: '2012-10-17'
            Statement:
              - Sid: FindClusters
                Effect: Allow
                Action: [cloudhsm:DescribeClusters, cloudhsm:DescribeBackups]
                Resource: '*'
              - Sid: FindRegions
                Effect: Allow
                Action: [account:ListRegions]
                Resource: '*'
              # In every Region, because lockstep reads the replicas too.
              - Sid: ReadStore
                Effect: Allow
                Action: [secretsmanager:DescribeSecret, secretsmanager:ListSecretVersionIds, secretsmanager:GetSecretValue]
                Resource: !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:hsm/*
              - Sid: WriteStore
                Effect: Allow
                Action: [secretsmanager:PutSecretValue, secretsmanager:UpdateSecretVersionStage]
                Resource: !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:hsm/*
              - Sid: ReadPasswords
                Effect: Allow
                Action: [secretsmanager:DescribeSecret, secretsmanager:GetSecretValue]
                Resource: !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:hsm-admin/*
              # These two are only for secrets with a KMS key of your own.
              - Sid: DecryptSecrets
                Effect: Allow
                Action: [kms:Decrypt]
                Resource: !Sub arn:${AWS::Partition}:kms:*:${AWS::AccountId}:key/*
                Condition:
                  StringLike:
                    kms:ViaService: secretsmanager.*
                    kms:EncryptionContext:SecretARN: ['arn:*:secret:hsm/*', 'arn:*:secret:hsm-admin/*']
              - Sid: EncryptSecrets
                Effect: Allow
                Action: [kms:GenerateDataKey]
                Resource: !Sub arn:${AWS::Partition}:kms:*:${AWS::AccountId}:key/*
                Condition:
                  StringLike:
                    kms:ViaService: secretsmanager.*
                    kms:EncryptionContext:SecretARN: ['arn:*:secret:hsm/*']
              - Sid: ShareLocks
                Effect: Allow
                Action: [dynamodb:GetItem, dynamodb:UpdateItem]
                Resource: !Ref LockTableArn
                Condition:
                  ForAllValues:StringEquals: { dynamodb:LeadingKeys: !Ref ClusterIds }
              - Sid: Notify
                Effect: Allow
                Action: [sns:Publish]
                Resource: !Ref TopicArn

  # It can't read the admin's password, or write the store.
  CheckRole:
    Type: AWS::IAM::Role
    Properties:
      RoleName: lockstep-check
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement:
          - { Effect: Allow, Action: sts:AssumeRole, Principal: { AWS: !Ref CheckerRoleArns } }
      Policies:
        - PolicyName: check
          # What `lockstep doctor FAMILY --print-policy --read-only` prints, for all families of the account.
          PolicyDocument:
            Version: '2012-10-17'
            Statement:
              - Sid: FindClusters
                Effect: Allow
                Action: [cloudhsm:DescribeClusters, cloudhsm:DescribeBackups]
                Resource: '*'
              - Sid: FindRegions
                Effect: Allow
                Action: [account:ListRegions]
                Resource: '*'
              # In every Region, because lockstep reads the replicas too.
              - Sid: ReadStore
                Effect: Allow
                Action: [secretsmanager:DescribeSecret, secretsmanager:ListSecretVersionIds, secretsmanager:GetSecretValue]
                Resource: !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:hsm/*
              - Sid: DecryptSecrets
                Effect: Allow
                Action: [kms:Decrypt]
                Resource: !Sub arn:${AWS::Partition}:kms:*:${AWS::AccountId}:key/*
                Condition:
                  StringLike:
                    kms:ViaService: secretsmanager.*
                    kms:EncryptionContext:SecretARN: ['arn:*:secret:hsm/*']
              # A check locks a cluster for its login, and remembers a failed one.
              - Sid: ShareLocks
                Effect: Allow
                Action: [dynamodb:GetItem, dynamodb:UpdateItem]
                Resource: !Ref LockTableArn
                Condition:
                  ForAllValues:StringEquals: { dynamodb:LeadingKeys: !Ref ClusterIds }
