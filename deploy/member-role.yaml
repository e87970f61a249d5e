AWSTemplateFormatVersion: '2010-09-09'
Description: The three roles that lockstep assumes in an account with CloudHSM clusters. Create them in one Region only.

Parameters:
  CallerRoleArns:
    Type: CommaDelimitedList
    Description: The roles that rotate and repair, such as the rotation task's and your operators'
  CheckerRoleArns:
    Type: CommaDelimitedList
    Description: The roles that only check, such as the check task's
  RecoveryRoleArns:
    Type: CommaDelimitedList
    Description: The roles of the people who fail over, fail back and rotate the admins. Never a job's role
  Regions:
    Type: CommaDelimitedList
    Description: The Regions of this account's families. A secret can be replicated only to these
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
      ManagedPolicyArns: [!Ref RotatePolicy]

  RotatePolicy:
    Type: AWS::IAM::ManagedPolicy
    Properties:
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
          - Sid: ReadAdminStore
            Effect: Allow
            Action: [secretsmanager:DescribeSecret, secretsmanager:ListSecretVersionIds, secretsmanager:GetSecretValue]
            Resource: !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:hsm-admin/*/*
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
            Action: [kms:Encrypt, kms:GenerateDataKey]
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

  # It can overwrite and delete a secret's copies, and replace the admins' passwords, so no job gets it.
  RecoveryRole:
    Type: AWS::IAM::Role
    Properties:
      RoleName: lockstep-dr
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement:
          - { Effect: Allow, Action: sts:AssumeRole, Principal: { AWS: !Ref RecoveryRoleArns } }
      ManagedPolicyArns: [!Ref RotatePolicy]
      Policies:
        - PolicyName: recover
          # What `--dr` adds to `lockstep doctor FAMILY --print-policy`, for all families of the account.
          PolicyDocument:
            Version: '2012-10-17'
            Statement:
              - Sid: WriteAdminStore
                Effect: Allow
                Action: [secretsmanager:PutSecretValue, secretsmanager:UpdateSecretVersionStage]
                Resource: !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:hsm-admin/*/*
              - Sid: DetachReplicas
                Effect: Allow
                Action: [secretsmanager:StopReplicationToReplica, secretsmanager:RemoveRegionsFromReplication]
                Resource:
                  - !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:hsm/*
                  - !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:hsm-admin/*/*
              - Sid: AddReplicas
                Effect: Allow
                Action: [secretsmanager:ReplicateSecretToRegions]
                Resource:
                  - !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:hsm/*
                  - !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:hsm-admin/*/*
                Condition:
                  ForAllValues:StringEquals: { secretsmanager:AddReplicaRegions: !Ref Regions }
              - Sid: EncryptAdminStore
                Effect: Allow
                Action: [kms:Encrypt, kms:GenerateDataKey]
                Resource: !Sub arn:${AWS::Partition}:kms:*:${AWS::AccountId}:key/*
                Condition:
                  StringLike:
                    kms:ViaService: secretsmanager.*
                    kms:EncryptionContext:SecretARN: ['arn:*:secret:hsm-admin/*/*']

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
