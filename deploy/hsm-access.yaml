AWSTemplateFormatVersion: '2010-09-09'
Description: Lets one range of addresses reach the HSMs of one cluster. Create it in that cluster's account and Region.

# These are ranges, because a rule can't name a security group in another Region.
# Keep them small: without mTLS, a host that reaches an HSM can erase it without a login.
Parameters:
  ClusterSecurityGroup:
    Type: AWS::EC2::SecurityGroup::Id
    Description: The cluster's SecurityGroup, as describe-clusters prints it
  ClientIpv4:
    Type: String
    Description: The subnets in which lockstep runs, such as 10.0.8.0/27
    Default: ''
    AllowedPattern: ^((\d{1,3}\.){3}\d{1,3}/(1[6-9]|2\d|3[0-2]))?$
    ConstraintDescription: must be an IPv4 range from /16 to /32
  ClientIpv6:
    Type: String
    Description: The same for a dual-stack cluster, such as 2001:db8:0:8::/63
    Default: ''
    AllowedPattern: ^([0-9a-f:]+/(4[4-9]|[5-9]\d|1[01]\d|12[0-8]))?$
    ConstraintDescription: must be an IPv6 range from /44 to /128, in lowercase
  LastPort:
    Type: Number
    Description: 2223 for CloudHSM CLI, or 2225 for cloudhsm_mgmt_util too
    Default: 2223
    AllowedValues: [2223, 2225]

Rules:
  HasRange:
    Assertions:
      - Assert: !Or [!Not [!Equals [!Ref ClientIpv4, '']], !Not [!Equals [!Ref ClientIpv6, '']]]
        AssertDescription: Set ClientIpv4, ClientIpv6 or both

Conditions:
  HasIpv4: !Not [!Equals [!Ref ClientIpv4, '']]
  HasIpv6: !Not [!Equals [!Ref ClientIpv6, '']]

# The group belongs to the cluster. Deleting this stack removes only these rules.
Resources:
  Ipv4Rule:
    Type: AWS::EC2::SecurityGroupIngress
    Condition: HasIpv4
    Properties:
      GroupId: !Ref ClusterSecurityGroup
      Description: !Ref AWS::StackName
      CidrIp: !Ref ClientIpv4
      IpProtocol: tcp
      FromPort: 2223
      ToPort: !Ref LastPort

  Ipv6Rule:
    Type: AWS::EC2::SecurityGroupIngress
    Condition: HasIpv6
    Properties:
      GroupId: !Ref ClusterSecurityGroup
      Description: !Ref AWS::StackName
      CidrIpv6: !Ref ClientIpv6
      IpProtocol: tcp
      FromPort: 2223
      ToPort: !Ref LastPort
